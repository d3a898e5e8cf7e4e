# Only the actions: go.mod keeps the lowest versions that work, and the daily runs try the newest.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
