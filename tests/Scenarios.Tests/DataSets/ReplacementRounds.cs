using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>One replacement of the prefix <c>a/</c>, first as a dry run.</summary>
/// <param name="Caller">admin, credentials, prefix, informed, certificate or token.</param>
/// <param name="Guard">The argument of <c>--deletes</c>; null for no guard.</param>
internal sealed record ReplacementRound(string Caller, string? Guard, int Stored, int Missing)
{
    public bool UsesQs { get; init; } = true;

    public bool IsStaged { get; init; }

    public bool Overrides { get; init; }

    public int Added { get; init; } = 1;

    /// <summary>Keys outside of the prefix.</summary>
    public int Beside { get; init; }

    public int? Batch { get; init; }

    /// <summary>At 100, only guards limit the deletions.</summary>
    public int MaxPercent { get; init; } = 100;

    public int KeyLength { get; init; }

    public bool ExceedsOwnLimit => Missing * 100 > MaxPercent * Stored;

    public bool IsRefused => ExceedsOwnLimit || (BreaksGuard && !(Overrides && Caller == "admin"));

    private bool BreaksGuard => Guard switch
    {
        null => false,
        [.. var percent, '%'] => Missing > 1 && Missing * 100 > int.Parse(percent, provider: null) * (Stored + Beside),
        _ => Missing > int.Parse(Guard, provider: null),
    };

    /// <summary>The limits are close to the number of missing keys, on either side.</summary>
    public static ReplacementRound Draw(Random random, string caller)
    {
        var (stored, beside) = (random.Next(40, 120), random.Next(2) * random.Next(300));
        var missing = random.Next(2, stored - 15);
        var share = Math.Max(1, (missing * 100 / (stored + beside)) + random.Next(2));
        string?[] guards = [null, $"{missing - random.Next(2)}", $"{share}%", $"{share}%"];
        return new(caller, guards[random.Next(guards.Length)], stored, missing)
        {
            UsesQs = random.Next(2) == 0, IsStaged = random.Next(3) == 0, Overrides = random.Next(4) == 0,
            Added = random.Next(100), Beside = beside, Batch = random.Next(2) == 0 ? random.Next(5, 20) : null,
            MaxPercent = random.Next(4) == 0 ? (missing * 100 / stored) + random.Next(2) : 100,
        };
    }
}

/// <summary>Runs replacements at a node of a secured cluster, and compares the stored keys with what each round expects.</summary>
/// <param name="files">The directory of the certificate authority. The callers' files are put there too.</param>
internal sealed class ReplacementRounds(
    string files, string gateway, string http, Func<string[], Task<(int Code, string Output, string Errors)>> qs)
{
    private const int Guarded = 7;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task SetUpAsync()
    {
        CertificateAuthority.Open(files, TimeProvider.System).IssueApplication("certificate", CertificateAuthority.DefaultLife).Dispose();
        await AdminAsync("keyspace create list");
        await AdminAsync("keyspace create staged");
        await AdminAsync("guard set list --not-empty --yes");
        await AdminAsync("rollout set staged --ring hub --ring - --bake 1h --quiet 60");
        foreach (var caller in new[] { "credentials", "prefix", "informed", "certificate", "token" })
        {
            var below = caller == "prefix" ? "/a/" : "";
            var rights = $"--read list{below} --write list{below} --read staged.next{below} --write staged.next{below}";
            rights += caller == "informed" ? " --read quicksilver.guards" : "";
            await File.WriteAllTextAsync(PathOf($"{caller}.credentials"), await AdminAsync($"access add {caller} {rights}"), Stop);
        }

        await AdminAsync("access add region.eu --read * --write *");
        await AdminAsync("access certificates limited");
    }

    public string PathOf(string file) => Path.Combine(files, file);

    public async Task<string> AdminAsync(string line)
    {
        var (code, output, errors) = await QsAsync("admin", line);
        Assert.True(code == 0, $"qs {line}: {errors}");
        return output;
    }

    public Task<(int Code, string Output, string Errors)> QsAsync(string caller, string line)
    {
        var options = OptionsOf(caller);
        string[] identity = options switch
        {
            { Certificate: { } file } => ["--certificate", file],
            { Credentials: { } file } => ["--credentials", file],
            _ => ["--token-file", options.TokenFile!, "--authorities", options.Authorities!],
        };
        return qs([.. line.Split(' '), .. identity, "--gateway", options.Gateways[0], "--timeout", "60"]);
    }

    public QuicksilverClient Connect(string caller) => new(OptionsOf(caller), TimeProvider.System, NullLoggerFactory.Instance);

    public async Task RunAsync(params IEnumerable<ReplacementRound> rounds)
    {
        await using var admin = Connect("admin");
        foreach (var round in rounds)
        {
            TestContext.Current.TestOutputHelper!.WriteLine($"To replay the next round alone, give RunAsync this: {round}");
            await RunAsync(admin, round);
        }
    }

    private async Task RunAsync(QuicksilverClient admin, ReplacementRound round)
    {
        string[] Keys(string start, int count) => [.. Enumerable.Range(0, count).Select(i => $"{start}{i}".PadRight(round.KeyLength, 'x'))];
        var (old, added, beside) = (Keys("a/old", round.Stored), Keys("a/new", round.Added), Keys("b/", round.Beside));
        var keyspace = admin.Keyspace(round.IsStaged ? "staged.next" : "list");
        await keyspace.ReplaceAsync(old.Concat(beside).Select(key => Mutation.Put(key, "v")), new() { OverrideGuard = true }, Stop);
        var guard = round.Guard is null ? "not-empty\n" : $"deletes {round.Guard}\n";
        await admin.Keyspace("quicksilver.guards").PutAsync(round.IsStaged ? "staged" : "list", guard, cancellation: Stop);

        string[] input = [.. old[round.Missing..], .. added];
        var (foreseen, refused) = round.UsesQs
            ? await ImportAsync(round, keyspace.Name.Value, input)
            : await ReplaceAsync(round, keyspace.Name.Value, input);
        var stored = await keyspace.ScanKeysAsync(new() { Read = ReadOptions.Linearizable }, Stop)
            .Select(row => row.Key.ToString()).ToHashSetAsync(cancellationToken: Stop);
        Assert.Equal(round.IsRefused ? 0 : round.Missing, old.Concat(beside).Count(key => !stored.Contains(key)));
        Assert.Equal(round.IsRefused, refused);

        Assert.Equal(refused, foreseen);
        Assert.Equal(refused ? 0 : added.Length, added.Count(stored.Contains));
    }

    private async Task<(bool Foreseen, bool Refused)> ImportAsync(ReplacementRound round, string keyspace, string[] input)
    {
        await File.WriteAllLinesAsync(PathOf("rows.csv"), input.Select(key => $"{key},v").Prepend("key,value"), Stop);
        var line = $"import {keyspace} {PathOf("rows.csv")} --prefix a/ --delete-missing";
        line += round.Overrides ? " --override-guard" : "";
        line += round.Batch is { } batch ? $" --batch {batch}" : "";
        line += $" --max-delete {round.MaxPercent}%";
        var dry = await QsAsync(round.Caller, $"{line} --dry-run --json");
        Assert.True(dry.Code == (round.IsRefused ? Guarded : 0), dry.Errors);
        var real = await QsAsync(round.Caller, $"{line} --yes");
        Assert.True(real.Code is 0 or Guarded, real.Errors);
        return (dry.Output.Contains("\"refusal\"", StringComparison.Ordinal), real.Code == Guarded);
    }

    private async Task<(bool Foreseen, bool Refused)> ReplaceAsync(ReplacementRound round, string keyspace, string[] input)
    {
        await using var client = Connect(round.Caller);
        var options = new ReplaceOptions { Prefix = "a/", OverrideGuard = round.Overrides, MaxDeletePercent = round.MaxPercent };
        return (await IsRefusedAsync(options with { DryRun = true }), await IsRefusedAsync(options));

        async Task<bool> IsRefusedAsync(ReplaceOptions asked)
        {
            try
            {
                await client.Keyspace(keyspace).ReplaceAsync(input.Select(key => Mutation.Put(key, "v")), asked, Stop);
                return false;
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.GuardRefused)
            {
                return true;
            }
        }
    }

    private QuicksilverClientOptions OptionsOf(string caller)
    {
        QuicksilverClientOptions options = caller switch
        {
            "admin" or "certificate" => new() { Gateways = { gateway }, Certificate = PathOf($"{caller}.pem") },
            "token" => new() { Gateways = { http }, TokenFile = PathOf("token"), Authorities = PathOf("ca.pem") },
            _ => new() { Gateways = { http }, Credentials = PathOf($"{caller}.credentials") },
        };
        (options.Deadline, options.ReportState) = (Eventually.Deadline, false);
        return options;
    }
}
