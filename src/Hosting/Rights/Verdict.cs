using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Whether a caller has a right: <see cref="Permitted"/>, or a <see cref="Refusal"/>.</summary>
internal abstract record Verdict
{
    public static Verdict Permitted { get; } = new Permission();

    public static Verdict Of(LimitedCaller who, AdminOperation operation) =>
        AdminRights.Permits(who.Rights, operation) ? Permitted : Refusal.Of(operation);

    /// <summary>The decision that allows this request if the caller has the right.</summary>
    public Decision<T> For<T>(T request) => this is Refusal refusal ? new Deny<T>(refusal) : new Allow<T>(request);

    private sealed record Permission : Verdict;
}

/// <summary>Why a <see cref="LimitedCaller"/> may not make a call.</summary>
/// <param name="What">Completes "may not".</param>
/// <param name="Right">The option of <c>qs access grant</c> that would permit the call, if there is one.</param>
internal sealed record Refusal(string What, string? Right = null) : Verdict
{
    /// <summary>The status of a read that is refused for this reason.</summary>
    public ReadStatus Status { get; init; } = ReadStatus.Denied;

    /// <summary>The outcome of a write that is refused for this reason, if that is not "denied".</summary>
    public CommitOutcome? Outcome { get; init; }

    public static Refusal Of(AdminOperation operation) => new(
        operation switch
        {
            AdminOperation.SeeCluster => "see the state of the cluster",
            AdminOperation.TakeBackup => "copy all data",
            AdminOperation.ReadAudit => "read the audit",
            AdminOperation.Unspecified => "make this call",
            _ => "change the cluster",
        },
        AdminRights.For(operation) is [var right, ..] ? $"--{AccessRule.WordOf(right)}" : null);

    /// <param name="keyspace">A name or a pattern.</param>
    public static Refusal ToRead(string keyspace)
    {
        var shown = Names.Shown(keyspace)!;
        return new($"read keyspace '{shown}'", keyspace == AccessRows.Keyspace.Value ? "--access" : $"--read {Shell.Word(shown)}");
    }

    /// <summary>The sentences for the caller and the log, with the commands that would give the right.</summary>
    public string Explain(LimitedCaller who)
    {
        var owner = who.Name.Region is { } region ? $"region '{region}'" : $"'{who.Name.Name}'";
        var add = who.HasPrincipal ? "" : $". Its principal does not exist yet: qs access add {who.Name.Principal}";
        return $"The certificate of {owner} may not {What}" + (who.Name.IsNode, Right) switch
        {
            (true, null) => "",
            (_, null) => add,
            (true, "--access" or "--maintain" or "--backup") => ". Do that with another identity, and name a hub node in --gateway",
            _ => $"{add}. To give it that right, run: qs access grant {who.Name.Principal} {Right}",
        };
    }
}
