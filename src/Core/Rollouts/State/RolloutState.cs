using System.Text.Json;
using System.Text.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Stored by name: names are only added.</summary>
internal enum RolloutPhase
{
    /// <summary>The keyspace is not staged. The row only keeps the answer to the last order.</summary>
    Off,

    /// <summary>The rings are created and filled.</summary>
    Preparing,

    /// <summary>All rings are equal to the stable copy.</summary>
    Idle,

    /// <summary>The change is copied to <see cref="RolloutState.Ring"/>.</summary>
    Copying,

    /// <summary><see cref="RolloutState.Ring"/> has the change, and its readers are observed.</summary>
    Baking,

    /// <summary>The last ring is copied to the stable copy.</summary>
    Finishing,

    /// <summary>The stable copy is copied to all rings.</summary>
    Aborting,

    /// <summary>As <see cref="Idle"/>, but no rollout starts.</summary>
    Held,

    /// <summary>The stable copy is copied to all rings, and over what writers have written.</summary>
    Discarding,

    /// <summary>Writers are stopped, to see whether staging can end without a loss.</summary>
    Closing,

    /// <summary>Readers get the stable copy again, and the other keyspaces are deleted.</summary>
    Removing,
}

/// <summary>How a keyspace is staged.</summary>
/// <param name="Rings">The regions of each ring: patterns, separated by commas, or <c>-</c> for none.</param>
/// <param name="Bake">How long the readers of a ring must be healthy with a change.</param>
/// <param name="ToleratePercent">The share of an application's instances in a region that may fail.</param>
/// <param name="IsTimed">True if a ring without readers advances too.</param>
internal sealed record RolloutPlan(IReadOnlyList<string> Rings, TimeSpan Bake, int ToleratePercent = 5, bool IsTimed = false)
{
    public const string NoRegions = "-";

    /// <summary>Stands for the hub among the regions.</summary>
    public const string Hub = "hub";

    /// <summary>What the <see cref="ApprovedRing"/> waits for after its bake.</summary>
    public const string Approval = "an approval";

    /// <summary>What a ring of a strict plan waits for after a bake with evidence of harm.</summary>
    public const string Decision = "a decision about its doubts";

    private const int MaxRingLength = 1_000, MaxListed = 20, MaxListedLength = 100;

    /// <summary>The applications that must report in each ring. In an order, null keeps the present list, as for the next two.</summary>
    public IReadOnlyList<string>? Required { get; init; }

    /// <summary>Patterns of the applications whose reports do not count.</summary>
    public IReadOnlyList<string>? Ignored { get; init; }

    /// <summary>Patterns of the principals whose reports count; none for all.</summary>
    public IReadOnlyList<string>? Reporters { get; init; }

    [JsonIgnore]
    public IEnumerable<string> Listed => [.. Required ?? [], .. Ignored ?? [], .. Reporters ?? []];

    /// <summary>How long writers must be quiet before a rollout starts, so that related writes go together.</summary>
    public TimeSpan Quiet { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The ring that a change leaves only by an order; 0 for none. In an order, null keeps the present value, as for the next two.</summary>
    public int? ApprovedRing { get; init; }

    /// <summary>The bake times that replace <see cref="Bake"/>, by ring.</summary>
    public IReadOnlyDictionary<int, TimeSpan>? RingBakes { get; init; }

    /// <summary>True if no change enters a further ring. A push does.</summary>
    public bool? IsFrozen { get; init; }

    /// <summary>
    /// True if a collapse takes a change back, and other evidence of harm makes it wait for an order. In an order, null keeps the present
    /// value, and makes a new plan strict. A stored plan without a value becomes strict at feature level 10.
    /// </summary>
    public bool? IsStrict { get; init; }

    /// <param name="ring">From 1.</param>
    public TimeSpan BakeOf(int ring) => RingBakes?.TryGetValue(ring, out var bake) == true ? bake : Bake;

    /// <summary>The first ring that has a region, from 1; null if none has.</summary>
    /// <param name="region">The name of a region, <see cref="Hub"/> or <see cref="NoRegions"/>.</param>
    public int? RingOf(string region)
    {
        for (var i = 0; i < Rings.Count; i++)
        {
            if (Rings[i].Split(',').Any(pattern => Includes(pattern, region)))
            {
                return i + 1;
            }
        }

        return null;
    }

    /// <summary>Only its exact name includes the hub.</summary>
    public static bool Includes(string pattern, string region) =>
        region != NoRegions && (region == Hub ? pattern == Hub : Subscription.Matches(pattern, region));

    /// <summary>Whether the gate counts the reports of an application.</summary>
    /// <param name="principal">Empty for a caller with all rights, who could also change the plan.</param>
    public bool Counts(string application, string principal = "") =>
        Ignored?.Any(pattern => Subscription.Matches(pattern, application)) != true
        && (principal.Length == 0 || Reporters is null or [] || Reporters.Any(one => Subscription.Matches(one, principal.Split('/')[0])));

    /// <summary>Why it cannot be used, or null.</summary>
    public string? Problem()
    {
        if (Rings.Count is 0 or > RolloutNames.MaxRings)
        {
            return $"There are {Rings.Count} rings; name 1 to {RolloutNames.MaxRings}.";
        }

        static bool IsValid(string? ring) => ring == NoRegions
            || (ring?.Length <= MaxRingLength && ring.Split(',').All(pattern => Names.IsValid(pattern.Replace('*', 'a'))));
        if (Rings.Any(ring => !IsValid(ring)))
        {
            return $"'{Names.Shown(Rings.First(ring => !IsValid(ring)))}' is not a ring. Name regions, such as canary or 'eu-*,us-1'.";
        }

        if (ApprovedRing < 0 || ApprovedRing > Rings.Count || RingBakes?.Keys.Any(ring => ring < 1 || ring > Rings.Count) == true)
        {
            return $"--approve and --ring-bake name a ring from 1 to {Rings.Count}. To end them, use --approve 0 and --ring-bake -.";
        }

        if (Enumerable.Range(0, Rings.Count + 1).Select(BakeOf).Any(bake => bake < TimeSpan.Zero || bake > TimeSpan.FromDays(7))
            || Quiet < TimeSpan.Zero || Quiet > TimeSpan.FromMinutes(1))
        {
            return "The bake time must be at most 7 days, and the quiet time at most a minute.";
        }

        if (Listed.Count() > MaxListed || Listed.Any(one => one is not { Length: > 0 and <= MaxListedLength } || one.Any(char.IsControl)))
        {
            return $"Name at most {MaxListed} applications and principals, of 1 to {MaxListedLength} characters each.";
        }

        if (Required?.FirstOrDefault(application => !Counts(application)) is { } both)
        {
            return $"The application '{both}' cannot be both required and ignored.";
        }

        return ToleratePercent is < 0 or > 99 ? $"{ToleratePercent} % cannot be tolerated; name 0 to 99." : null;
    }
}

/// <summary>A ring has the change.</summary>
/// <param name="Began">The log time, in milliseconds, before it got any part of it.</param>
/// <param name="Revision">From which on it has all of it; 0 while it is copied.</param>
internal sealed record RingStep(long Began, long Revision);

/// <summary>The revisions <c>[Start, End)</c>.</summary>
internal sealed record DiscardedWrites(long Start, long End);

/// <summary>The log times <c>[Start, End)</c>, in milliseconds.</summary>
internal sealed record LogPeriod(long Start, long End);

/// <summary>The values that a rollout has replaced in the stable copy.</summary>
/// <param name="At">The log time, in milliseconds, at which it passed its last ring.</param>
/// <param name="Digest">Of all its keys with their former values.</param>
internal sealed record ReplacedValues(long At, int Digest);

/// <summary>Keys that go to all rings at once.</summary>
/// <param name="Began">The last revision before any of them was copied.</param>
internal sealed record RolloutPush(IReadOnlyList<PushedKey> Keys, long Began);

/// <param name="Revision">That its sender saw in the keyspace of the writers; 0 for a key that is deleted there.</param>
internal sealed record PushedKey(byte[] Key, long Revision)
{
    /// <summary>False if the key has changed or expired since a write, so that a push would carry something else.</summary>
    public bool IsAsWritten(Revision written, bool exists) => Revision <= written.Value && exists == (Revision > 0);
}

/// <summary>The row <c>NAME/state</c>. Only the hub writes it, and its revision fences the hub's other writes.</summary>
internal sealed record RolloutState
{
    public static RolloutState None { get; } = new();

    public RolloutPhase Phase { get; init; }

    /// <summary>Null in <see cref="RolloutPhase.Off"/>.</summary>
    public RolloutPlan? Plan { get; init; }

    /// <summary>
    /// True if the copies have the rights and shards of the keyspace. Every <c>set</c> stores it. A state from below feature level 6
    /// lacks it until then, so that an upgrade alone changes no right.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool CopiesInherit { get; init; }

    /// <summary>While preparing: how many rings there were before. 0 if the keyspace was not staged.</summary>
    public int FormerRings { get; init; }

    /// <summary>While preparing: the plan to return to if the new rings cannot be filled.</summary>
    public RolloutPlan? FormerPlan { get; init; }

    /// <summary>The log time, in milliseconds, at which staging began.</summary>
    public long StagedAt { get; init; }

    /// <summary>Of the applications in the rings that have the change, and of those that an earlier change has broken.</summary>
    public IReadOnlyList<ApplicationBaseline> Baselines { get; init => field = value ?? []; } = [];

    /// <summary>With the change, or with an earlier attempt of a part of it.</summary>
    public IReadOnlyList<FailedStart> FailedStarts { get; init => field = value ?? []; } = [];

    /// <summary>The log time until which a new rollout uses the baselines that are kept.</summary>
    public long KeptUntil { get; init; }

    /// <summary>The applications that read a changed key, and run only in rings that the change has not reached.</summary>
    public IReadOnlyList<string> Untested { get; init => field = value ?? []; } = [];

    /// <summary>The operations that do worst with the change, or did until its rollout ended. Null if no request was counted.</summary>
    public IReadOnlyList<OperationEvidence>? Operations { get; init; }

    /// <summary>The rings that the latest change has passed without a counted request. Null if there is none.</summary>
    public IReadOnlyList<int>? RingsWithoutRequests { get; init; }

    /// <summary>Of the running rollout, the worst first. Null if it has none.</summary>
    public IReadOnlyList<RolloutDoubt>? Doubts { get; init; }

    /// <summary>Of the rollout that <see cref="Finished"/> names. Null if it had none.</summary>
    public IReadOnlyList<RolloutDoubt>? FinishedDoubts { get; init; }

    /// <summary>What the gate has taken back. Null for any other hold.</summary>
    public RejectedChange? Rejected { get; init; }

    /// <summary>Identifies the keys and values of a change whose collapse a person has accepted. Null if there is no such change.</summary>
    public int? AcceptedDigest { get; init; }

    /// <summary>The new kinds of exceptions that the person has seen and accepted with that change. Null if there are none.</summary>
    public IReadOnlyList<string>? AcceptedExceptions { get; init; }

    /// <summary>Of the latest rollouts that have passed all rings, the newest first. Null if there is none.</summary>
    public IReadOnlyList<ReplacedValues>? Replaced { get; init; }

    /// <summary>True if the running change may be the repair of an incident, so that the values before it may not be good.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRepair { get; init; }

    /// <summary>When rings last had changes that were taken back. Null if none was.</summary>
    public LogPeriod? TakenBack { get; init; }

    /// <summary>The log time of the latest push, or of the latest return to values that were served before. 0 if there was none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long IntervenedAt { get; init; }

    /// <summary>How often writers have made the rollout start again; see <see cref="Rewrites"/>.</summary>
    public Dictionary<string, int>? Restarts { get; init; }

    /// <summary>The rings that the running rollout has reached.</summary>
    public IReadOnlyList<RingStep> Steps { get; init => field = value ?? []; } = [];

    /// <summary>The history in which it was written. After a restore it is another one.</summary>
    public string? History { get; init; }

    /// <summary>True if a change may take several transactions, until the next rollout has ended.</summary>
    public bool InParts { get; init; }

    /// <summary>The length of the writers' log when it was last copied to the first ring.</summary>
    public long NextSequence { get; init; }

    /// <summary>The revision at which that was.</summary>
    public long Source { get; init; }

    /// <summary>The <see cref="Source"/> of the last rollout that has reached all rings.</summary>
    public long Finished { get; init; }

    /// <summary>True if the latest rollout that had a change was discarded, reverted, or overwritten by a push.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WasDropped { get; init; }

    /// <summary>The writes that were last discarded, or reverted by their writers.</summary>
    public DiscardedWrites? Discarded { get; init; }

    /// <summary>Why the keyspace is held. Null while a change that its writers have corrected is taken back.</summary>
    public string? Reason { get; init; }

    /// <summary>Null unless the gate or an abort has caused the hold. A stored state may lack it even then.</summary>
    public HoldCause? Cause { get; init; }

    /// <summary>What keeps the bake from running; null while it runs.</summary>
    public string? Waiting { get; init; }

    /// <summary>Goes before the work of the phase.</summary>
    public RolloutPush? Push { get; init; }

    /// <summary>The revision of the last order that was taken.</summary>
    public long Order { get; init; }

    /// <summary>Why that order was not carried out, or null.</summary>
    public string? Refusal { get; init; }

    /// <summary>The last ring that the running rollout has reached, from 1.</summary>
    [JsonIgnore]
    public int Ring => Steps.Count;

    /// <summary>The number by which a person names the change that is running or was taken back. Null if no ring has had one.</summary>
    [JsonIgnore]
    public long? Change => Steps is [{ Revision: > 0 }, ..] || (Phase == RolloutPhase.Held && Source > Finished) ? Source : null;

    /// <summary>True if a revert ends the hold. If a stored state lacks <see cref="Rejected"/>, only the reason shows that.</summary>
    [JsonIgnore]
    public bool IsHeldByGate => Reason is not null && (Rejected is not null || KnownTexts.IsHoldOfGate(Reason));

    /// <summary>True while a change bakes with which more requests fail than before.</summary>
    [JsonIgnore]
    public bool IsInDoubt => Phase == RolloutPhase.Baking && Operations is [{ Verdict: > OperationVerdict.Usual }, ..];

    /// <summary>True while a ring keeps a change with evidence of harm, until a person lets it pass or takes it back.</summary>
    [JsonIgnore]
    public bool AwaitsDecision => Phase == RolloutPhase.Baking && Waiting == RolloutPlan.Decision;

    /// <summary>True while a ring that has passed its bake keeps the change until a person approves it.</summary>
    [JsonIgnore]
    public bool AwaitsApproval => Phase == RolloutPhase.Baking && Waiting == RolloutPlan.Approval;

    /// <summary>The worst doubt that no ring has passed with, or null.</summary>
    [JsonIgnore]
    public RolloutDoubt? OpenDoubt => Doubts?.FirstOrDefault(one => !one.HasPassed);

    /// <summary>True if a ring has passed with a doubt about the same operation.</summary>
    public bool HasPassedWith(RolloutDoubt doubt) =>
        Doubts?.Any(old => old.HasPassed && old.IsAbout(doubt.Application, doubt.Operation)) == true;

    /// <summary>True while new copies are filled.</summary>
    [JsonIgnore]
    public bool IsGrowing => Phase == RolloutPhase.Preparing && Plan!.Rings.Count > FormerRings;

    /// <summary>False while the hub has work to do.</summary>
    [JsonIgnore]
    public bool IsSettled => Push is null && Phase is RolloutPhase.Off or RolloutPhase.Idle or RolloutPhase.Baking or RolloutPhase.Held;

    /// <summary>How many rings readers are given.</summary>
    [JsonIgnore]
    public int ServedRings => Phase switch
    {
        RolloutPhase.Off or RolloutPhase.Removing => 0,
        RolloutPhase.Preparing => Math.Min(FormerRings, Plan!.Rings.Count),
        _ => Plan!.Rings.Count,
    };

    /// <summary>The rings and their times, without any name of a key, application or principal: for the reader of a prefix.</summary>
    public RolloutState Outline() => new()
    {
        Phase = Phase, FormerRings = FormerRings, StagedAt = StagedAt, Steps = Steps, Source = Source, Finished = Finished, Order = Order,
        Discarded = Discarded, Plan = Plan is null ? null : Plan with { Required = null, Ignored = null, Reporters = null },
        Reason = Reason is null ? null : "a change was stopped", WasDropped = WasDropped,
        Waiting = Waiting is null ? null : "its regions or their applications",
        Doubts = Doubts?.Select(one => one.Outline()).Distinct().ToList(),
        FinishedDoubts = FinishedDoubts?.Select(one => one.Outline()).Distinct().ToList(),
    };

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, RolloutJson.Default.RolloutState);

    /// <summary>Null for a row that is not a state.</summary>
    public static RolloutState? Read(ReadOnlySpan<byte> row)
    {
        try
        {
            var state = JsonSerializer.Deserialize(row, RolloutJson.Default.RolloutState);
            return state is { Phase: RolloutPhase.Off } || state?.Plan is { } plan && plan.Problem() is null ? state : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RolloutState))]
[JsonSerializable(typeof(RolloutOrder))]
internal sealed partial class RolloutJson : JsonSerializerContext;
