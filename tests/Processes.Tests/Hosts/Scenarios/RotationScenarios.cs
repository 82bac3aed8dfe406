using Quicksilver.Client;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: a key, certificates and the authority are replaced without a failed call, and every node rejects the old ones within 5 s.
/// Method: the steps of the manual on a cluster of hosts under load, while a thief calls each node with the old files over open connections.
/// </summary>
[Collection(Alone.Name)]
public sealed class RotationScenarios : HostTest
{
    /// <summary>Nodes and clients use replaced files within this time.</summary>
    private static readonly TimeSpan Reload = TimeSpan.FromSeconds(5);

    private static long Now => TimeProvider.System.GetTimestamp();

    [Fact(Explicit = true)]
    public Task Key_certificates_and_authority_are_replaced_under_load_and_no_call_fails() => RunAsync(async run =>
    {
        // The promise is for clients as they come. The short deadline of the other scenarios is for calls that cannot succeed.
        await run.StopLoadAsync();
        run.StartLoad(QuicksilverClientOptions.DefaultDeadline);
        await Availability.WritesAsync(run.Load.Clients, Limits.Write, Stop);
        var start = Now;
        await ReplaceKeyAsync(run);
        await ReplaceCertificatesAsync(run);
        await ReplaceAuthorityAsync(run);
        await run.SettleAsync();

        // New connections work, too.
        await run.StopLoadAsync();
        var calls = run.Log.Calls.Where(call => call.Called > start).ToList();
        var failed = calls.FindAll(call => !call.Reply.IsDone);
        run.Expect(failed.Count == 0, "No call of a rightful client fails", string.Join('\n', failed.Select(call => $"{call.Where}: {call.Reply.Error}")));
        var longest = calls.Max(call => TimeProvider.System.GetElapsedTime(call.Called, call.Returned));
        run.Journal.Say($"{failed.Count} of {calls.Count} calls of rightful clients failed; the longest took {Journal.Text(longest)}");
        run.StartLoad();
        await Availability.WritesAsync(run.Load.Clients, Limits.Write, Stop);
    });

    private static async Task ReplaceKeyAsync(HostRun run)
    {
        var cluster = run.Cluster;
        var old = cluster.PathOf("old.key");
        File.Copy(cluster.Credentials, old);
        await File.WriteAllTextAsync(cluster.Credentials, await QsAsync(run, "access", "key", "application"), Stop);
        await run.HoldAsync(Reload);
        var thieves = cluster.Nodes.Select(node => new Thief($"{node} by SDK", SdkProtocol.Connect(new() { Credentials = old }, [node.Http]), "token is refused"));
        await MeasureAsync(run, "the old key", [.. thieves], () => CommitAsync(run, "access", "remove-key", "application", old));
    }

    private static async Task ReplaceCertificatesAsync(HostRun run)
    {
        var cluster = run.Cluster;
        var stolen = Steal(cluster, "stolen");
        var leader = await cluster.LeaderAsync(Stop);
        await QsAsync(run, "certificates", "renew", "admin", leader.Name, "eu-0", "--new-key");
        cluster.Http.Reload();
        await run.HoldAsync(Reload);
        string Replaced(string name) => Directory.GetFiles(cluster.PathOf("certificates/replaced"), $"{name}-*").Single();
        using var http = new HostHttp(stolen);
        await MeasureAsync(
            run, "the old certificate", ThievesWith(cluster, stolen, http), () => CommitAsync(run, "certificates", "revoke", Replaced("admin")));
        foreach (var node in new[] { leader.Name, "eu-0" })
        {
            await CommitAsync(run, "certificates", "revoke", Replaced(node));
            await run.HoldAsync(TimeSpan.FromSeconds(3));
            var closing = cluster.Nodes.Where(other => other.Service.Log.Any(line => line.Contains($"/{node} with key", StringComparison.Ordinal))).ToList();
            run.Journal.Say($"closed connections with the old certificate of {node}: {string.Join(", ", closing)}");
            run.Expect(closing.Count > 0, $"Nodes close their connections with the old certificate of {node}", "their logs");
        }
    }

    private static async Task ReplaceAuthorityAsync(HostRun run)
    {
        var cluster = run.Cluster;
        await QsAsync(run, "certificates", "init", "hosts", "--from", "certificates", "--directory", "new");
        var next = await File.ReadAllTextAsync(cluster.PathOf("new/ca.pem"), Stop);
        await File.AppendAllTextAsync(cluster.Authority, next, Stop);
        await File.AppendAllTextAsync(cluster.Credentials, next, Stop);
        cluster.Http.Reload();
        var stolen = Steal(cluster, "left");
        await run.HoldAsync(Reload);
        foreach (var file in Directory.GetFiles(cluster.PathOf("new")).Where(file => Path.GetFileNameWithoutExtension(file) != "ca"))
        {
            File.Copy(file, cluster.PathOf($"certificates/{Path.GetFileName(file)}"), overwrite: true);
        }

        cluster.Http.Reload();
        await run.HoldAsync(Reload);
        using var http = new HostHttp(stolen);
        await MeasureAsync(run, "the old authority", ThievesWith(cluster, stolen, http), async () =>
        {
            await File.WriteAllTextAsync(cluster.Authority, next, Stop);
            return Now;
        });
        await run.HoldAsync(TimeSpan.FromSeconds(5));
    }

    private static string Steal(HostCluster cluster, string to)
    {
        Directory.CreateDirectory(cluster.PathOf(to));
        Array.ForEach(["admin.pem", "admin.key", "ca.pem"], file => File.Copy(cluster.PathOf($"certificates/{file}"), cluster.PathOf($"{to}/{file}")));
        return cluster.PathOf($"{to}/admin.pem");
    }

    private static List<Thief> ThievesWith(HostCluster cluster, string certificate, HostHttp http) =>
    [
        .. cluster.Nodes.Select(node => new Thief(
            $"{node} by SDK", SdkProtocol.Connect(new() { Certificate = certificate, FollowLeader = false }, [node.Gateway]), "does not accept the certificate")),
        .. cluster.Nodes.Select(node => new Thief($"{node} by HTTP", new HttpProtocol(http, node, Limits.Call), "")),
    ];

    private static async Task<string> QsAsync(HostRun run, params string[] args) => (await run.Cluster.QsAsync(run.Cluster.Hubs, [.. args, "--timeout", "60"], Stop)).Success();

    /// <summary>Runs a command that revokes, and returns when it reported the commit.</summary>
    private static async Task<long> CommitAsync(HostRun run, params string[] args)
    {
        await using var qs = run.Cluster.StartQs(run.Cluster.Hubs, [.. args, "--timeout", "60"]);
        await qs.WaitForOutputAsync("at revision", Stop);
        var committed = Now;
        Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        return committed;
    }

    /// <param name="revoke">Returns the timestamp of the revocation.</param>
    private static async Task MeasureAsync(HostRun run, string what, List<Thief> thieves, Func<Task<long>> revoke)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var loops = thieves.ConvertAll(thief => thief.RunAsync(end.Token));
        long revoked;
        try
        {
            await UntilAsync("be served", thief => thief.LastServed > 0);
            revoked = await revoke();
            await UntilAsync("be rejected", thief => thief.IsRejected);
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll(loops);
        }

        var times = thieves.ConvertAll(thief => (Thief: thief, Took: TimeProvider.System.GetElapsedTime(revoked, thief.LastServed)));
        var text = string.Join(", ", times.Select(time => $"{time.Thief.Name} {Journal.Text(time.Took)}"));
        run.Journal.Say($"{what} was last served this long after its revocation: {text}");
        run.Expect(times.TrueForAll(time => time.Took <= Limits.Revocation), $"Every node rejects {what} within {Journal.Text(Limits.Revocation)}", text);

        Task UntilAsync(string state, Predicate<Thief> holds) => Poll.UntilAsync(
            () => Task.FromResult(thieves.TrueForAll(holds)), $"{what} to {state}", Limits.GiveUp,
            () => string.Join('\n', thieves.Where(thief => !holds(thief)).Select(thief => $"{thief.Name}: {thief.Error}")), Stop);
    }

    /// <summary>Reads at one node again and again.</summary>
    /// <param name="rejection">What the error of a rejected call contains.</param>
    private sealed class Thief(string name, IProtocol protocol, string rejection)
    {
        private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

        private long _lastServed;
        private volatile int _rejections;

        public string Name => name;

        public long LastServed => Interlocked.Read(ref _lastServed);

        public string? Error { get; private set; }

        /// <summary>Twice in a row: the first may be the end of the open connection, and the second is on a new one.</summary>
        public bool IsRejected => _rejections >= 2;

        public async Task RunAsync(CancellationToken end)
        {
            await using var owned = protocol;
            using var timer = new PeriodicTimer(Period);
            using var ending = end.Register(timer.Dispose);
            while (!IsRejected && await timer.WaitForNextTickAsync(CancellationToken.None))
            {
                Error = (await protocol.ReadAsync("none", CallKind.LocalRead)).Error;
                if (Error is null)
                {
                    Interlocked.Exchange(ref _lastServed, Now);
                }

                var isRejection = Error is not (null or HostHttp.TimedOut) && LastServed > 0 && Error.Contains(rejection, StringComparison.Ordinal);
                _rejections = isRejection ? _rejections + 1 : 0;
            }
        }
    }
}
