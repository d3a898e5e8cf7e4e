end
return report(plain())
