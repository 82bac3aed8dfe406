# Weekly updates. docs/internals/conventions.md says what to check before DotNext is upgraded, and how to rebuild the dashboard's bundle.
# The base images of the Dockerfile have no entry: their tags follow the patches of .NET, and Dependabot does not read an ARG.
version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule:
      interval: weekly
    groups:
      nuget:
        patterns: ["*"]
        exclude-patterns: ["DotNext*"]
        update-types: [minor, patch]
    ignore:
      # Version 9 and later have a fee.
      - dependency-name: JsonSchema.Net
        update-types: ["version-update:semver-major"]
  - package-ecosystem: npm
    directory: /src/Dashboard/page
    schedule:
      interval: weekly
    groups:
      npm:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
