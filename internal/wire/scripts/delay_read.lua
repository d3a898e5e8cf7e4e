end
return report(plain(), delay())
