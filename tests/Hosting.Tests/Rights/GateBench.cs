using System.Linq.Expressions;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Runtime;
using Orleans.Serialization.Invocation;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>The gate of a hub node over a real store, without a silo. A call ends where Orleans would hand it to its grain.</summary>
internal sealed class GateBench : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, GatewayCaller> _connections = [];
    private readonly HubStore _hub;
    private readonly ServiceProvider _services;

    public GateBench(string mode = "limited")
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        _hub.RaiseTo(FeatureLevels.Supported);
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Access, CertificateRow.Key, mode));

        var (time, id, region) = (TimeProvider.System, NodeId.Parse("hub"), RegionName.Parse("hub"));
        CertificateAuthority.Create(_directory.Sub("ca"), "prod", time).IssueNode("hub", "hub", [], TimeSpan.FromDays(1)).Dispose();
        var node = new NodeContext(id, NodeRole.Hub, region, "hub:1", [], _hub.Store, new HubLogClock(_hub.Store, () => true, time))
        {
            KnowsRights = () => KnowsRights,
        };
        _services = CallGate.AddTo(new ServiceCollection())
            .AddLogging(logging => logging.AddProvider(Log)).AddSingleton(time).AddSingleton(node)
            .AddSingleton(new NodeSettings { Role = NodeRole.Hub, NodeId = id, Region = region, DataDirectory = _directory.Sub("hub") })
            .AddSingleton(_ => new PeerTransport(CertificateFiles.Of(_directory.Sub("ca/hub.pem")), time, Assert.Fail))
            .AddSingleton(new NodeRoster(_directory.Sub("hub"), new(id, region, NodeRole.Hub, "hub:1", "hub:1", 1, false)))
            .AddSingleton(new Quicksilver.Replica.NodeAnswers(node, null!, null!, new(), time, default).Calls)
            .AddSingleton(_ => new SnapshotSource(id, _hub.Store, null, new(), time))
            .AddSingleton<CertificateRights>().AddSingleton<NodeTokens>().AddSingleton<AdminArguments>()
            .BuildServiceProvider();
    }

    public LogLines Log { get; } = new();

    public bool KnowsRights { get; set; } = true;

    public IServiceProvider Services => _services;

    /// <param name="rights">Those for keys are for the keyspace <c>flags</c>.</param>
    public void Allow(string principal, params AccessRight[] rights)
    {
        AccessGrant GrantOf(AccessRight right) => new(right, right is AccessRight.Read or AccessRight.Write ? "flags" : "", default);
        var rule = new AccessRule { Grants = [.. rights.Select(GrantOf)] };
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(_hub.Allow(principal, rule.ToString())).Kind);
    }

    /// <param name="caller">An application, or REGION/NODE; null for a connection without a certificate.</param>
    /// <param name="answer">What the grain does.</param>
    public Task<Call> CallAsync<TGrain>(string? caller, Expression<Action<TGrain>> call, Func<object?>? answer = null)
    {
        var body = (MethodCallExpression)call.Body;
        return CallAsync(caller, body.Method, [.. body.Arguments.Select(one => Expression.Lambda(one).Compile().DynamicInvoke())], answer);
    }

    public async Task<Call> CallAsync(string? caller, MethodInfo method, object?[] arguments, Func<object?>? answer = null)
    {
        var call = new Call(method, arguments, answer);
        _connections.TryAdd(caller ?? "", new(PeerName.Parse($"quicksilver://prod/{caller}")));
        try
        {
            await _services.GetRequiredService<CallGate>().InvokeAsync(call, _connections[caller ?? ""]);
        }
        catch (QuicksilverException e)
        {
            call.Result = e;
        }

        return call;
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        _hub.Dispose();
        _directory.Dispose();
    }

    /// <summary>A call for the keyspace <c>flags</c>, or for this node. Its result is the exception if the gate has thrown one.</summary>
    internal sealed class Call(MethodInfo method, object?[] arguments, Func<object?>? answer) : IIncomingGrainCallContext
    {
        /// <summary>The arguments that the grain has got; null if it was not called.</summary>
        public object?[]? Passed { get; private set; }

        public object? Result { get; set; }

        public Response? Response { get; set; }

        public IInvokable Request => new Arguments(method, arguments);

        public MethodInfo InterfaceMethod => method;

        public MethodInfo ImplementationMethod => method;

        public GrainId TargetId => method.DeclaringType!.IsAssignableTo(typeof(IGrainWithStringKey))
            ? GrainId.Create("qs.any", "hub")
            : GrainId.Create(GrainType.Create("qs.any"), GrainIdKeyExtensions.CreateIntegerKey(Key));

        public GrainId? SourceId => null;

        public GrainInterfaceType InterfaceType => default;

        public string InterfaceName => method.DeclaringType!.Name;

        public string MethodName => method.Name;

        public object Grain => throw new NotSupportedException();

        public IGrainContext TargetContext => throw new NotSupportedException();

        private long Key =>
            method.DeclaringType == typeof(IShardGrain) ? new ShardId(HubStore.Flags, 0).ToGrainKey() : HubStore.Flags.Value;

        public Task Invoke()
        {
            (Passed, Result) = (arguments, answer?.Invoke());
            return Task.CompletedTask;
        }
    }

    private sealed class Arguments(MethodInfo method, object?[] values) : IInvokable
    {
        public int GetArgumentCount() => values.Length;

        public object? GetArgument(int index) => values[index];

        public void SetArgument(int index, object value) => values[index] = value;

        public MethodInfo GetMethod() => method;

        public Type GetInterfaceType() => method.DeclaringType!;

        public string GetMethodName() => method.Name;

        public string GetInterfaceName() => method.DeclaringType!.Name;

        public string GetActivityName() => method.Name;

        public object GetTarget() => throw new NotSupportedException();

        public void SetTarget(ITargetHolder holder) => throw new NotSupportedException();

        public ValueTask<Response> Invoke() => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
