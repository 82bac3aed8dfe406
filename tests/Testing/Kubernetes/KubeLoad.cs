using System.Globalization;
using System.Security.Cryptography;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Testing.Kubernetes;

/// <summary>
/// A checked load in the network of a <see cref="KubeCluster"/>: <c>tests/SteadyWriter</c> puts up to 10 new keys a second with the SDK,
/// and reads each one back in its session. The test project must build that program and <c>qs</c>. One caller at a time.
/// </summary>
public sealed class KubeLoad : IAsyncDisposable
{
    public const string Keyspace = "load";

    private static readonly string Writer =
        Repository.PathOf("artifacts", "bin", "SteadyWriter", new DirectoryInfo(AppContext.BaseDirectory).Name, "SteadyWriter");

    private readonly KubeCluster _cluster;
    private readonly string _certificate;
    private readonly string[] _gateways;
    private readonly string[] _under;
    private readonly CancellationToken _stop;
    private readonly List<Call> _earlier = [];
    private ChildProcess? _writer;

    private KubeLoad(KubeCluster cluster, string certificate, string[] gateways, string[] under, CancellationToken stop) =>
        (_cluster, _certificate, _gateways, _under, _stop) = (cluster, certificate, gateways, under, stop);

    public int Acknowledged => Puts.Count(put => put.IsRight);

    public IReadOnlyList<string> AcknowledgedKeys => [.. Puts.Where(put => put.IsRight).Select(put => put.Key)];

    /// <summary>Puts with an unknown outcome.</summary>
    public int Unknown => Puts.Count(put => put.IsUnknown);

    /// <summary>Puts that were rejected.</summary>
    public int Failed => Puts.Count(put => !put.IsRight && !put.IsUnknown);

    /// <summary>All puts and gets that did not succeed, with their time and error.</summary>
    public IReadOnlyList<string> Errors => [.. Calls.Where(call => !call.IsRight).Select(call => call.Line)];

    private IEnumerable<Call> Calls => _earlier.Concat((_writer?.Output ?? "").Split('\n').Select(Call.Parse).OfType<Call>());

    private IEnumerable<Call> Puts => Calls.Where(call => call.Kind == "put");

    /// <summary>Creates the keyspace if necessary, and returns after the first acknowledged write.</summary>
    /// <param name="certificate">The PEM file of an application, with its key and <c>ca.pem</c> beside it.</param>
    /// <param name="gateways">Such as <c>eu-gateway.quicksilver.svc:30000</c>.</param>
    /// <param name="machine">In whose network it runs, as it must with <see cref="KubeSites"/>.</param>
    public static async Task<KubeLoad> StartAsync(
        KubeCluster cluster, string certificate, string[] gateways, CancellationToken stop, int? machine = null)
    {
        var load = new KubeLoad(cluster, certificate, gateways, machine is { } number ? cluster.Under(number) : [], stop);
        KubeResult? last = null;
        await Eventually.TrueAsync(
            async () => (last = await load.QsAsync("keyspace", "create", Keyspace)).ExitCode == 0
                || (await load.QsAsync("keyspace", "list")).Output.Contains(Keyspace, StringComparison.Ordinal),
            "the keyspace of the load", stop, ChildProcess.Limit, () => last);
        await load.ResumeAsync();
        return load;
    }

    /// <summary>Runs <c>qs</c> with the gateways and the certificate of the load.</summary>
    public Task<KubeResult> QsAsync(params string[] args) => _cluster.TryRunAsync(
    [
        .. _under, "env", $"QUICKSILVER_GATEWAY={string.Join(',', _gateways)}", $"QUICKSILVER_CERTIFICATE={_certificate}",
        HostPrograms.Qs, .. args,
    ]);

    /// <summary>Writes values that cannot be compressed to an existing keyspace, as fast as possible.</summary>
    public Task FillAsync(string keyspace, int mebibytes) =>
        _cluster.RunAsync([.. _under, Writer, keyspace, $"--fill={mebibytes}", _certificate, .. _gateways]);

    /// <summary>The longest time between two acknowledged writes.</summary>
    /// <param name="since">An earlier value of <see cref="Acknowledged"/>.</param>
    public TimeSpan LongestGap(int since = 0)
    {
        var times = Puts.Where(put => put.IsRight).Skip(since - 1).Select(put => put.EndedAt).ToList();
        return times.Zip(times.Skip(1), (earlier, later) => later - earlier).DefaultIfEmpty().Max();
    }

    /// <summary>Waits until that many more writes are acknowledged.</summary>
    public async Task ProgressAsync(int writes, TimeSpan? limit = null)
    {
        var writer = _writer ?? throw new InvalidOperationException("The load is paused.");
        var goal = Acknowledged + writes;
        var start = TimeProvider.System.GetTimestamp();

        // Eventually would parse the output 200 times a second.
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (Acknowledged < goal && await timer.WaitForNextTickAsync(_stop))
        {
            if (writer.HasExited || TimeProvider.System.GetElapsedTime(start) > (limit ?? ChildProcess.Limit))
            {
                throw new TimeoutException($"The load did not get {writes} more writes: {this}. {Calls.LastOrDefault()?.Line} {writer.Errors}");
            }
        }
    }

    /// <summary>Waits for the call in flight, and ends the session.</summary>
    public async Task PauseAsync()
    {
        if (_writer is not { } writer)
        {
            return;
        }

        writer.Input.Close();
        new KubeResult("The load", await writer.WaitAsync(_stop), "", writer.Errors).OrThrow();
        _earlier.AddRange([.. Calls.Skip(_earlier.Count)]);
        _writer = null;
        await writer.DisposeAsync();
    }

    /// <summary>Starts a new session with new keys, and returns after its first acknowledged write.</summary>
    public Task ResumeAsync()
    {
        _writer ??= _cluster.Start(
            [.. _under, Writer, Keyspace, RandomNumberGenerator.GetHexString(8, lowercase: true), _certificate, .. _gateways]);
        return ProgressAsync(1);
    }

    /// <summary>
    /// Throws if a write that was acknowledged before this call is missing or has another value, or if a session did not read its own
    /// write. The load may be running or paused.
    /// </summary>
    /// <param name="gateways">Where to read; by default where the load writes.</param>
    public async Task VerifyAsync(params string[] gateways)
    {
        var calls = Calls.ToList();
        KubeResult? scan = null;
        string[] command = [.. _under, Writer, Keyspace, "--scan", _certificate, .. gateways.Length > 0 ? gateways : _gateways];
        await Eventually.TrueAsync(
            async () => (scan = await _cluster.TryRunAsync(command)).ExitCode == 0, "a scan of the load", _stop, ChildProcess.Limit, () => scan?.Errors);

        var rows = scan!.Output.Split('\n').ToHashSet();
        var wrong = calls.Where(call => call.Ended == "wrong" || (call is { Kind: "put", IsRight: true } && !rows.Contains(call.Row))).ToList();
        if (wrong.Count > 0)
        {
            throw new InvalidOperationException(
                $"{wrong.Count} writes were lost or not read back ({this}):\n{string.Join('\n', wrong.Take(20).Select(call => call.Line))}");
        }
    }

    public override string ToString() =>
        $"{Acknowledged} acknowledged, {Unknown} unknown, {Failed} failed, {Calls.Count(call => call is { Kind: "get", IsRight: false })} failed reads";

    public ValueTask DisposeAsync() => _writer?.DisposeAsync() ?? ValueTask.CompletedTask;

    private sealed record Call(string Line, string Kind, string Key, string Ended)
    {
        public bool IsRight => Ended == "right";

        public TimeOnly EndedAt => TimeOnly.Parse(Line.Split(' ')[0], CultureInfo.InvariantCulture);

        public bool IsUnknown => Ended.Contains(", Unknown:", StringComparison.Ordinal);

        /// <summary>What a scan prints for it. The value is the number at the end of the key.</summary>
        public string Row => $"{Key} {int.Parse(Key.Split('/')[^1], CultureInfo.InvariantCulture)}";

        public static Call? Parse(string line) => line.Split(' ', 5) is [_, var kind, var key, _, var ended] ? new(line, kind, key, ended) : null;
    }
}
