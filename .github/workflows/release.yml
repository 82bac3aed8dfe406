# Tests, builds and publishes the version of a tag. docs/internals/releasing.md lists the accounts and variables that it needs.
# Each job can run again. The GitHub release comes last, and a version that has one is not published again.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: publish-${{ github.ref }}

defaults:
  run:
    shell: bash

env:
  IMAGE_REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
  CHART_REPOSITORY: ${{ vars.CHART_REPOSITORY }}
  REGISTRY_USER: ${{ vars.REGISTRY_USER }}
  NUGET_SOURCE: ${{ vars.NUGET_SOURCE }}
  NUGET_USER: ${{ vars.NUGET_USER }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
      - name: The variables are set, and the version is not released
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          for name in IMAGE_REPOSITORY CHART_REPOSITORY REGISTRY_USER NUGET_SOURCE NUGET_USER; do
            [ -n "${!name}" ] || { echo "::error::Set the repository variable $name: see docs/internals/releasing.md."; exit 1; }
          done
          released=$(gh release list --exclude-drafts --limit 1000 --json tagName --jq '.[].tagName')
          if grep -qxF "$GITHUB_REF_NAME" <<<"$released"; then
            echo "::error::$GITHUB_REF_NAME is released already. Raise the version."
            exit 1
          fi
      - run: infra/release/check.sh "$GITHUB_REF_NAME"

  test:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/tests.yml

  systems:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/systems.yml

  build:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    permissions:
      contents: read
    # The image has Debian's packages. buildah and podman need the privileges.
    container:
      image: debian:12
      options: --init --privileged --cgroupns=host
      volumes:
        - containers:/var/lib/containers
    steps:
      - name: Install what the following steps need
        run: |
          apt-get update -qq
          apt-get install -y -qq buildah bzip2 ca-certificates curl file git jq libicu72 podman runc unzip zip
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@v3.2.1
        with:
          micromamba-version: 2.9.0-0
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Build
        run: infra/release/build.sh "$GITHUB_REF_NAME" --image "$IMAGE_REPOSITORY"
      - name: Use what was built
        run: |
          dotnet build tests/Install.Tests -c Release -p:RunAnalyzers=false
          QS_RELEASE=$PWD/artifacts/release artifacts/bin/Install.Tests/release/Install.Tests \
            -explicit only -failSkips -class '*.ReleaseTests'
      - uses: actions/upload-artifact@v7.0.1
        with:
          name: release
          path: artifacts/release
          compression-level: 0
          if-no-files-found: error
          overwrite: true
          retention-days: 14

  # The jobs that may publish run no code of the repository. What is published here can still be replaced, unlike packages.
  registry:
    needs: [test, systems, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v8.0.1
        with:
          name: release
      - name: Push the image and the chart
        id: push
        env:
          PASSWORD: ${{ vars.REGISTRY_USER == 'github-actions' && github.token || secrets.REGISTRY_PASSWORD }}
        run: |
          [ -n "$PASSWORD" ] || { echo "::error::Set the secret REGISTRY_PASSWORD: see docs/internals/releasing.md."; exit 1; }
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$REGISTRY_USER" --password-stdin "${IMAGE_REPOSITORY%%/*}" <<<"$PASSWORD"
          skopeo copy --all --preserve-digests --retry-times 3 --digestfile digest \
            "oci-archive:quicksilver-image-$version.oci.tar" "docker://$IMAGE_REPOSITORY:$version"
          echo "digest=$(cat digest)" >>"$GITHUB_OUTPUT"
          helm registry login --username "$REGISTRY_USER" --password-stdin "${CHART_REPOSITORY%%/*}" <<<"$PASSWORD"
          helm push "quicksilver-$version.tgz" "oci://$CHART_REPOSITORY"
      - uses: actions/attest-build-provenance@v3.0.0
        with:
          subject-name: ${{ vars.IMAGE_REPOSITORY }}
          subject-digest: ${{ steps.push.outputs.digest }}

  nuget:
    needs: registry
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8.0.1
        with:
          name: release
      - uses: actions/setup-dotnet@v5.0.0
        with:
          dotnet-version: 11.0.100
      - uses: NuGet/login@v1.2.0
        id: login
        with:
          user: ${{ vars.NUGET_USER }}
      - name: Push the packages, and last the two that list the platforms of a tool
        working-directory: packages
        env:
          KEY: ${{ steps.login.outputs.NUGET_API_KEY }}
        run: |
          version=${GITHUB_REF_NAME#v}
          push() { dotnet nuget push "$1" --source "$NUGET_SOURCE" --api-key "$KEY" --skip-duplicate "${@:2}"; }
          mkdir last
          mv Quicksilver.Orleans.{Cli,Node}."$version".nupkg last/
          # Symbols by themselves: they would be skipped with a package that an earlier attempt has pushed.
          for package in *.nupkg; do push "$package" --no-symbols; done
          for symbols in *.snupkg; do push "$symbols"; done

          # A package can be installed only after its validation, which takes minutes. The key is valid for an hour.
          content=$(curl -fsS "$NUGET_SOURCE" | jq -er 'first(.resources[] | select(."@type" == "PackageBaseAddress/3.0.0"))."@id"')
          for package in Quicksilver.Orleans.{Cli,Node}.*.nupkg; do
            id=${package%."$version".nupkg}
            until curl -fsI -o /dev/null "${content%/}/${id,,}/$version/${package,,}"; do
              [ "$SECONDS" -lt 2700 ] || { echo "::error::$package is not available yet. Run this job again."; exit 1; }
              sleep 30
            done
          done
          for package in last/*; do push "$package"; done

  github:
    needs: nuget
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
      id-token: write
      attestations: write
    env:
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8.0.1
        with:
          name: release
      - run: sha256sum --check --quiet SHA256SUMS
      - uses: actions/attest-build-provenance@v3.0.0
        id: provenance
        with:
          subject-checksums: SHA256SUMS
      - name: Fill a draft, and publish it
        env:
          GH_TOKEN: ${{ github.token }}
          PROVENANCE: ${{ steps.provenance.outputs.bundle-path }}
        run: |
          tag=$GITHUB_REF_NAME
          draft=$(gh release list --limit 1000 --json tagName,isDraft --jq '.[] | select(.tagName == env.GITHUB_REF_NAME) | .isDraft')
          [ "$draft" != false ] || exit 0
          [ "$draft" = true ] || gh release create "$tag" --draft --verify-tag --title "${tag#v}" --notes-file NOTES.md
          cp "$PROVENANCE" provenance.sigstore.json
          gh release upload "$tag" --clobber ./*.tar.gz ./*.zip ./*.tgz ./*-linux-*.oci.tar ./*.cdx.json \
            compose.yaml SHA256SUMS provenance.sigstore.json
          gh release edit "$tag" --draft=false
