using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>
/// A hub of one with the keyspace <c>frames</c>, whose key <c>medium</c> just fits into a frame, and <c>large</c> does not.
/// </summary>
public sealed class FrameNode : IAsyncLifetime
{
    private QuicksilverTestServer _server = null!;

    public Uri Endpoint => _server.Endpoint;

    internal uint Keyspace { get; private set; }

    internal IQuicksilverClient Admin => _server.Client;

    public async ValueTask InitializeAsync()
    {
        _server = await QuicksilverTestServer.StartAsync();
        await Admin.Catalog.CreateAsync("frames");
        await Admin.Catalog.CreateAsync(AccessRows.Keyspace.Value);
        await Admin.Keyspace("frames").PutAsync("medium", new byte[FrameFormat.MaxBodyBytes - 1_000]);
        await Admin.Keyspace("frames").PutAsync("large", new byte[FrameFormat.MaxBodyBytes]);
        using var raw = await RawFrames.UpgradeAsync(Endpoint);
        await raw.SendAsync(RawFrames.Call(1, "Resolve", new ResolveRequest { Name = "frames", Requirement = Newest }));
        Keyspace = ResolveResponse.Parser.ParseFrom((await raw.ReceiveOrEndAsync())!.Value.Body).Keyspace.Id;
    }

    private static Requirement Newest => new Core.ReadRequirement(Contracts.ReadConsistency.Session, default, default, false).ToWire();

    internal Core.Protocol.GetManyRequest Get(string key) =>
        new() { Requirement = Newest, Keyspace = Keyspace, Keys = Core.ReadBlocks.PackKeys([Key.From(key)]).ToBytes() };

    internal Core.Protocol.WatchRequest Watch() => new() { Requirement = Newest, Keyspace = Keyspace };

    internal FrameServices ServicesWith(TimeProvider time)
    {
        var node = new HeldWatches(_server.Node.HttpServices.GetRequiredService<IApiNode>());
        return new(node, FrameMethods.Of(node), time, NullLogger.Instance);
    }

    /// <summary>A connection without the web server, on which a watch waits until it is cancelled.</summary>
    internal async Task<RawFrames> ConnectAsync()
    {
        var (client, stream) = await RawFrames.PairAsync();
        _ = ServeAsync();
        return client;

        async Task ServeAsync()
        {
            await using var closing = stream;
            using var session = new FrameSession(stream, FrameSender.Of(new DefaultHttpContext()), ServicesWith(TimeProvider.System));
            await session.RunAsync(stream.Dispose, CancellationToken.None);
        }
    }

    /// <summary>Creates or replaces a principal that may read, with a new key.</summary>
    internal async Task<Credentials> GrantAsync(string principal, int? maxCalls = null)
    {
        var credentials = Credentials.Create(principal, Admin.Session!.Value.Cluster, []);
        var rule =
            new AccessRule { Keys = [credentials.PublicKey], Grants = [new(AccessRight.Read, "frames", default)], MaxCalls = maxCalls };
        await Admin.Keyspace(AccessRows.Keyspace.Value).PutAsync(AccessRows.PrincipalPrefix + principal, rule.ToString());
        return credentials;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
