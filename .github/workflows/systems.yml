# Installs the product as its users do, on systems and with base images that the tests do not have. See docs/internals/testing.md.
name: Systems

on:
  pull_request:
    paths:
      - .ci/**
      - .dockerignore
      - .github/workflows/systems.yml
      - Directory.*
      - Dockerfile
      - README.md
      - compose.yaml
      - global.json
      - infra/archive/**
      - infra/image/**
      - infra/notices/**
      - infra/runtime/**
      - infra/systemd/**
      - qs
      - src/*.props
      - src/*/*.csproj
      - src/*/Platform/**
  workflow_call:
  schedule:
    - cron: "37 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

# In a release, github.workflow names the caller. Without the prefix, this would be the group of tests.yml.
concurrency:
  group: systems-${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# On Windows this is Git Bash, and on macOS bash 3.2.
defaults:
  run:
    shell: bash

jobs:
  quick-start:
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-2025, macos-26, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
      - run: .ci/quick-start --restart

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        # "az acr build" uses the classic builder.
        builder: [buildkit, classic, podman]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: .ci/image native ${{ matrix.builder }}

  build-x64-image-on-arm64:
    strategy:
      fail-fast: false
      matrix:
        # Not the classic builder, which fails for a base image that does not match --platform.
        builder: [buildkit, podman]
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: .ci/image cross ${{ matrix.builder }} image.tar
      - uses: actions/upload-artifact@v7.0.1
        with:
          name: image-${{ matrix.builder }}
          path: image.tar
          if-no-files-found: error
          overwrite: true
          retention-days: 14

  run-x64-image:
    needs: build-x64-image-on-arm64
    strategy:
      fail-fast: false
      matrix:
        builder: [buildkit, podman]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          name: image-${{ matrix.builder }}
      - run: .ci/image load ${{ matrix.builder }} image.tar

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: .ci/compose

  build-archive:
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-2025, macos-26]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
      - run: dotnet run --project infra/archive
      - run: dotnet run --project infra/archive -- linux-arm64
      - uses: actions/upload-artifact@v7.0.1
        with:
          name: archives-${{ matrix.runner }}
          path: artifacts/archive/*.tar.gz
          compression-level: 0
          if-no-files-found: error
          overwrite: true
          retention-days: 14

  run-archive:
    needs: build-archive
    strategy:
      fail-fast: false
      matrix:
        built-on: [windows-2025, macos-26]
        platform: [linux-x64, linux-arm64]
    runs-on: ${{ matrix.platform == 'linux-x64' && 'ubuntu-24.04' || 'ubuntu-24.04-arm' }}
    timeout-minutes: 30
    # The runner has .NET, and this container does not.
    container:
      image: debian:12
      options: --init
    steps:
      - name: Install what the following steps need
        run: apt-get update -qq && apt-get install -y -qq ca-certificates curl git
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          name: archives-${{ matrix.built-on }}
      - run: tar -xzf quicksilver-*-${{ matrix.platform }}.tar.gz
      - run: .ci/quick-start --restart --programs quicksilver-*-${{ matrix.platform }}
