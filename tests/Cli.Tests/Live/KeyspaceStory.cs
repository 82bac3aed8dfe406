using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>A test with a keyspace and a directory of its own. In its command lines, <c>KS</c> and <c>~</c> stand for them.</summary>
public abstract class KeyspaceStory(LiveNode node) : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();

    protected static CancellationToken Stop => TestContext.Current.CancellationToken;

    protected LiveNode Node => node;

    protected string Name { get; private set; } = "";

    public async ValueTask InitializeAsync() => Name = await node.KeyspaceAsync();

    public ValueTask DisposeAsync()
    {
        _directory.Dispose();
        GC.SuppressFinalize(this);
        return default;
    }

    protected string Write(string file, string content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_directory.Sub(file))!);
        File.WriteAllText(_directory.Sub(file), content);
        return _directory.Sub(file);
    }

    protected string[] WordsOf(string line) => [.. line.Split(' ').Select(word => word.Replace("KS", Name).Replace("~", _directory.Path))];

    protected async Task<QsRun> QsAsync(string line, int code = 0)
    {
        var run = await node.QsAsync(WordsOf(line));
        Assert.True(run.Code == code, $"{line}: exit code {run.Code}: {run.Output}{run.Errors}");
        return run;
    }

    /// <summary>No change leaves the first ring by itself.</summary>
    protected Task StageAsync(int quietSeconds = 60) => QsAsync($"rollout set KS --ring hub --ring - --bake 1h --quiet {quietSeconds}");

    /// <param name="copy">Such as <c>.next</c>.</param>
    protected async Task<string> KeysAsync(string copy = "") => string.Join(
        ' ', await node.Client.Keyspace(Name + copy).ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop)
            .Select(row => $"{row.Key}={row.Entry.Text}").ToListAsync(Stop));
}
