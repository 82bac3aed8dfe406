using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Templates;

/// <summary>One cell of the matrix.</summary>
/// <param name="Details">What a person needs to understand a cell that is wrong.</param>
internal sealed record Cell(string Column, string Text, bool IsRight, string Details);

/// <summary>One application with one plan: a keyspace, an instance in each ring, and the changes one after another.</summary>
internal sealed class Lane(Installation installation, Application application, bool isStrict, string origin) : IAsyncDisposable
{
    private const string Works = "works";

    /// <summary>This is enough for a baseline, and for an instance to learn how long its operations usually take.</summary>
    private static readonly TimeSpan s_warmUp = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan s_betweenTries = TimeSpan.FromSeconds(15);

    private readonly StagedKeyspace _keyspace = new(installation, NameOf(application, isStrict));
    private readonly List<Instance> _instances = [];

    public string Name => NameOf(application, isStrict);

    public List<Cell> Cells { get; } = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task StartAsync(OutsideProject project)
    {
        string[] operations = [Fault.HealthyOperation, .. application.Faults.Select(fault => fault.Operation)];
        await _keyspace.CreateAsync(operations.SelectMany(one => application.FixedRows(one).Append(RowOf(one, Works))), isStrict);
        foreach (var node in (Uri[])[installation.Http, installation.HttpOfUs])
        {
            _instances.Add(await Instance.StartAsync(installation, project, Name, node));
        }

        // A cell must not be right because the test calls an operation in a wrong way.
        foreach (var instance in application.Caller is null ? [] : _instances)
        {
            using var http = new HttpClient { BaseAddress = new(instance.Url) };
            foreach (var operation in operations)
            {
                await Eventually.TrueAsync(() => application.Caller!(http, operation, Stop), $"an answer of {Name} to {operation}", Stop);
            }
        }
    }

    public async Task RunAsync()
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var traffic = Task.WhenAll(_instances.Select(instance => instance.CallAsync(application, end.Token)));
        try
        {
            await Task.Delay(s_warmUp, Stop);
            foreach (var fault in application.Faults)
            {
                await BreakAsync(fault, attempt: 1);
                await BreakAsync(fault, attempt: 2);
            }

            // It comes last, because the failures before it must not count against it.
            var harmless = await _keyspace.ChangeAsync(RowOf(Fault.HealthyOperation, "harmless"));
            Add(new("harmless", $"{harmless}", harmless is { HasArrived: true, ShowsHarm: false }, harmless.Status));
        }
        finally
        {
            await end.CancelAsync();
            await traffic;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var instance in _instances)
        {
            await instance.DisposeAsync();
        }
    }

    private static string NameOf(Application application, bool isStrict) => $"{application.Name}-{(isStrict ? "default" : "relaxed")}";

    private async Task BreakAsync(Fault fault, int attempt)
    {
        var before = _instances[0].CountUnserved(fault.Operation);
        var outcome = await _keyspace.ChangeAsync(RowOf(fault.Operation, fault.Name));
        var unserved = _instances[0].CountUnserved(fault.Operation) - before;
        var isRight = isStrict
            ? outcome is { IsStopped: true, HasLeftFirstRing: false }
            : outcome is { Result: Outcome.TakenBack } or { HasArrived: true, ShowsHarm: true };
        var details = $"{unserved} callers in the first ring were not served.\n{outcome.Status}";
        Add(new($"{fault.Name} {attempt}", $"{outcome}", isRight && (unserved > 0 || application.Caller is null), details));

        await _keyspace.RevertAsync(RowOf(fault.Operation, Works), outcome);
        await Task.Delay(s_betweenTries, Stop);
    }

    private void Add(Cell cell)
    {
        Cells.Add(cell);
        var mark = cell.IsRight ? "" : ", WRONG";
        TestContext.Current.TestOutputHelper!.WriteLine($"{Name}, {cell.Column}: {cell.Text}{mark}\n{cell.Details}");
    }

    private (string Key, string Value) RowOf(string operation, string fault) => application.Row(operation, fault, origin);
}
