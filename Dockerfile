# The image with a node, qs and the operator. It has no shell. Docker, Podman and "az acr build" can all build it:
#   docker build -t quicksilver .
# To build for x64 on an Arm machine, such as Apple silicon, also name the SDK for Arm, which then runs without emulation:
#   docker build -t quicksilver --platform linux/amd64 --build-arg SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:11.0-resolute-arm64v8 .
# This file cannot use the syntax of BuildKit: see docs/internals/design/image.md.
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:11.0-resolute
ARG RUNTIME_IMAGE=mcr.microsoft.com/dotnet/aspnet:11.0-resolute-chiseled

FROM ${RUNTIME_IMAGE} AS runtime

FROM ${SDK_IMAGE} AS build
# The last two settings make the short-lived compilers faster.
ENV DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0
# The programs are compiled for the platform that this runtime names, so they always match the final image.
COPY --from=runtime /usr/share/dotnet/shared/Microsoft.NETCore.App /runtime
WORKDIR /source
COPY . .
# The packages and intermediate files are deleted, because each build would leave them in the builder's cache.
RUN platform=$(sed -n 's|.*"name": *".NETCoreApp,[^/]*/\([^"]*\)".*|\1|p' /runtime/*/Microsoft.NETCore.App.deps.json) \
    && bash infra/image/publish.sh /image "${platform:?RUNTIME_IMAGE must be an image of ASP.NET Core 11}" \
    && ln -s usr/share/dotnet /image/dotnet \
    && mkdir /empty \
    && dotnet build-server shutdown \
    && rm -rf artifacts ~/.nuget/packages ~/.local/share/NuGet

# This stage runs no command, so it can be built for any processor.
FROM ${RUNTIME_IMAGE}
COPY --from=build /image /
# A new volume that is mounted here gets this owner.
COPY --from=build --chown=64198:64198 /empty /data
ENV DOTNET_ROOT=/dotnet DOTNET_ENVIRONMENT=Production DOTNET_EnableDiagnostics=0 HOME=/tmp PATH=/qs:/node
USER 64198:64198
ENTRYPOINT ["/node/Quicksilver.Orleans.Silo"]
CMD []
