using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: the audit trail has each change, and nothing unasked. Method: its steps over a real store, with a fake clock.</summary>
public sealed class AuditTrailTests : ILogClock, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly LogLines _log = new();
    private readonly HubStore _hub;
    private bool _isLeader = true;

    public AuditTrailTests() => _hub = new(_directory.Sub("hub"));

    LogTime ILogClock.Now => _hub.Now;

    TimeSpan? ILogClock.Age => TimeSpan.Zero;

    private static AuditOptions? Read(string settings) => SettingsReader.Read(
        new ConfigurationBuilder().AddCommandLine(
            [.. $"Role=hub NodeId=h DataDirectory=d Hub:Members=h=127.0.0.1:1 {settings}".Split(' ').Select(one => $"--Quicksilver:{one}")])
            .Build(),
        null).Nodes[0].Audit;

    private AuditTrail Open(string settings = "Audit:Keyspaces=flags", LogLevel level = LogLevel.Information) => new(
        Read(settings)!, _hub.Store, this, () => _isLeader, _time, new LoggerFactory([_log], new LoggerFilterOptions { MinLevel = level }));

    private List<JsonNode> Run(AuditTrail trail, int seconds = 1)
    {
        _log.Lines.Clear();
        for (var end = _time.GetUtcNow().AddSeconds(seconds); _time.GetUtcNow() < end;)
        {
            _time.Advance(trail.Step());
        }

        return [.. _log.Lines.Select(line => JsonNode.Parse(line)!)];
    }

    private static string Show(IEnumerable<JsonNode> lines, params string[] fields) =>
        string.Join(", ", lines.Select(line => string.Join(' ', fields.Select(field => line[field]).OfType<JsonNode>())));

    private void Put(string key, string value = "v", uint keyspace = 1) => _hub.ApplyOne(_hub.Commands.Put(new(keyspace), key, value));

    private void Commit(params Mutation[] changes) => _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, changes));

    [Fact]
    public void A_transaction_of_10000_keys_names_each_at_the_set_rate()
    {
        var keys = Enumerable.Range(0, 10_000).Select(i => $"k{i:00000}").ToList();
        Commit([.. keys.Select(key => Mutation.Put(key, "v"u8.ToArray()))]);
        var trail = Open();
        var lines = Run(trail, 10);
        Assert.InRange(lines.Count, 1_980, 2_020);
        _hub.Now = _hub.Now.Add(TimeSpan.FromSeconds(10));
        Assert.Equal(10, trail.Lag.TotalSeconds, tolerance: 0.1);
        lines.AddRange(Run(trail, 41));
        Assert.Equal(keys, lines.Skip(1).Select(line => $"{line["key"]}"));
        Assert.Distinct(lines.Select(line => $"{line["id"]}"));
        Assert.Equal(TimeSpan.Zero, trail.Lag);
    }

    [Fact]
    public void Any_key_makes_one_line()
    {
        const string Text = "a\nb\r\u0085\u2028\u001b\"";
        Put(Text, Text);
        Commit(Mutation.Put(Key.From([0xc3, 0x28]), "v"u8.ToArray()));
        Assert.Equal($"{Text} {Text}, wyg= v", Show(Run(Open("Audit:Keyspaces=* Audit:Values=*")).Skip(1), "key", "keyBase64", "value"));
        Assert.All(_log.Lines, line => Assert.Matches(@"^[ -~]+\z", line));
    }

    [Theory]
    [InlineData("Audit:Keyspaces=flags", "text 2, long 4097, binary 1, principal/ada 11")]
    [InlineData("Audit:Keyspaces=* Audit:Values=fl*", "text on, long 4097, binary 1, principal/ada 11, password 6")]
    [InlineData("Audit:Keyspaces=* Audit:Values=*", "text on, long 4097, binary 1, principal/ada 11, password secret")]
    public void No_value_appears_unasked(string settings, string expected)
    {
        _hub.JudgePrincipals();
        _hub.ApplyOne(_hub.Commands.Create("vault"));
        Put("text", "on");
        Put("long", new('x', 4097));
        Commit(Mutation.Put("binary", new byte[] { 0xff }));
        _hub.ApplyOne(_hub.Allow("ada", "read flags\n"));
        Put("password", "secret", keyspace: 3);
        Assert.Equal(expected, Show(Run(Open(settings)).Skip(3), "key", "value", "length"));
    }

    [Fact]
    public void Truncated_records_are_a_gap_and_a_deleted_keyspace_keeps_its_name()
    {
        var trail = Open();
        Run(trail);
        Array.ForEach(["a", "b", "c"], key => Put(key));
        _hub.ApplyOne(_hub.Commands.Drop("flags"));
        _hub.Store.CutLog(new(4), TestContext.Current.CancellationToken);
        Assert.Equal("1 gap 2, 3 put flags c, 4 keyspaceDeleted flags", Show(Run(trail), "previous", "what", "from", "keyspace", "key"));
        _hub.PretendRestore();
        Assert.Equal($"{_hub.Store.Progress.Position.History}:3:restored", $"{Run(trail)[0]["id"]}");
    }

    [Fact]
    public void A_restart_repeats_the_last_lines_and_an_unusable_position_all()
    {
        var trail = Open();
        Run(trail, 61);
        Put("a");
        var id = Assert.Single(Run(trail, 30))["id"];
        Assert.Equal($"{id} 1 false", Show(Run(Open()), "id", "previous", "live"));

        var file = Path.Combine(_hub.Store.Path, "audit");
        Directory.CreateDirectory(file + ".partial");
        foreach (var bad in new[] { "", "x y z\n", $"{_hub.Store.Progress.Position.History} 99 99\n" })
        {
            File.WriteAllText(file, bad);
            Assert.Equal(2, Run(Open(), 61).Count);
        }
    }

    [Fact]
    public void Only_a_recent_change_at_the_leader_is_live()
    {
        var trail = Open();
        Put("old");
        _hub.Now = _hub.Now.Add(TimeSpan.FromSeconds(61));
        Put("new");
        Assert.Equal("false, old false, new true", Show(Run(trail), "key", "live"));
        _isLeader = false;
        Put("followed");
        Assert.Equal("false", Show(Run(trail), "live"));
    }

    [Fact]
    public async Task A_log_level_that_hides_the_trail_causes_a_warning()
    {
        await using var trail = Open(level: LogLevel.Warning);
        trail.Start();
        Assert.True(_log.Has("hides the audit trail"));
    }

    [Theory]
    [InlineData("Audit:Keyspaces=Flags/", "nor a pattern")]
    [InlineData("Audit:Values=flags", "Set Audit:Keyspaces too")]
    [InlineData("Audit:Keyspaces=flags Role=replica Region=eu", "only hub members")]
    public void A_wrong_setting_stops_the_start(string settings, string advice) =>
        Assert.Contains(advice, Assert.Throws<ConfigurationException>(() => Read(settings)).Message);

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
