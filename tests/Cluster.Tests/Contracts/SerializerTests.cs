using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Serialization;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster.Tests;

/// <summary>
/// Goal: everything that travels in a grain call arrives as it was sent. Method: samples of every serializable type through
/// Orleans' serializer, compared field by field; a list of the types themselves keeps the samples complete.
/// </summary>
public sealed class SerializerTests : IDisposable
{
    private static readonly ClusterUuid Cluster = new(0x0102030405060708, 0x1112131415161718);
    private static readonly LogPosition Position = new(new(3), new(0x21, 0x22), new(long.MaxValue));
    private static readonly ChainHash Chain = new(ulong.MaxValue, 7);
    private static readonly NodeId Node = NodeId.Parse("eu-0");
    private static readonly RegionName Region = RegionName.Parse("eu");
    private static readonly OperationId Operation = new(new(1_700_000_000_000), ulong.MaxValue, 5);
    private static readonly Payload Bytes = new(new byte[] { 0, 1, 2, 255 });
    private static readonly PeerProof Proof = new([Bytes], Bytes);
    private static readonly AnswerContext Context = new(Cluster, Position, new(99), "hub:5022");
    private static readonly KeyspaceSettings Settings = new() { ShardCount = 1024, SkipUnchanged = true };
    private static readonly KeyspaceInfo Keyspace = new(new(uint.MaxValue), KeyspaceName.Parse("flags"), Settings, new(12));
    private static readonly ReadRequirement Requirement = new(ReadConsistency.Linearizable, Cluster, Position, true) { OnBehalf = "checkout", IsContinuation = true };
    private static readonly ChildStatus Child = new(Node, Region, "eu:5022", new(44));
    private static readonly NodeStatus Status = new(
        Node, NodeRole.Replica, Region, "eu:5022", Cluster, Position, Chain, RaftRole.Candidate, new(5), 17, TimeSpan.FromTicks(123), "pulling",
        ["a:1", "b:2"], [Child, Child with { Gateway = "x" }], 3, "0.1.0", TimeSpan.FromHours(2), 12_345, 6, 7, ["hub-0", "hub-1"], [Node], new(8), ["flags"])
    {
        SupportedFeatureLevel = 2, NotReady = "why", ClockSkew = TimeSpan.FromSeconds(-3),
        ConfiguredMembers = ["hub-0"], CannotForward = "no answer", TakesPlain = true, BackupAge = TimeSpan.FromHours(5), Commit = "7ce1909a",
    };

    /// <summary>Samples by type. Each field is set in at least one sample of its type.</summary>
    private static readonly object[] Samples =
    [
        new Revision(long.MaxValue), Revision.None, new Term(5), new KeyspaceSequence(6), Chain, new LogIndex(7), new LogTime(8), new LogId(9), Position,
        LogPosition.None, new HistoryId(1, ulong.MaxValue), Cluster, Node, default(NodeId), Region, default(RegionName), Operation,
        KeyspaceName.Parse("flags"), default(KeyspaceName), new KeyspaceId(uint.MaxValue), new ShardId(new(5), 1023), new SlotId(1023), Settings,
        KeyspaceSettings.Default, Keyspace, new SessionToken(Cluster, Position), new WatchCursor(Cluster, new(5), Position),
        CommitOutcome.Committed(new(5)), CommitOutcome.Unchanged(new(6)), CommitOutcome.ConditionFailed(3, new(7)), CommitOutcome.OperationIdReused,
        CommitOutcome.Expired, CommitOutcome.FromFuture, CommitOutcome.KeyspaceNotFound, CommitOutcome.KeyspaceExists(new(8)),
        CommitOutcome.Invalid("because"), CommitOutcome.Overloaded(TimeSpan.FromMilliseconds(50)), CommitOutcome.Unavailable, CommitOutcome.Unknown, CommitOutcome.TooManyRows(new(9)), CommitOutcome.UploadAgain,
        CommitOutcome.Guarded("no") with { Reasons = ErrorReasons.Overridable | ErrorReasons.DeletesGuard },
        new OpenPullRequest(Node, Region, "eu:1", Cluster, Position, Chain, PageEncoding.Zstd, ["flags", "route-*"]) { Newest = Position.History, IsBackedUp = true, AcceptsStubs = true, RestoreProof = Proof },
        new OpenPullRequest(Node, Region, "", Cluster, Position, Chain) { SupportedFeatureLevel = 10 },
        new OpenPullAnswer(OpenPullStatus.Unavailable, 5, Cluster, Position, new(4), new(99), [Node], Chain) { Roster = "nodes" },
        new SourceDescription(Node, Cluster, Position, new(4), TimeSpan.FromSeconds(3), [Node]), new SourceDescription(Node, Cluster, Position, new(4), null, []),
        new NextPageRequest(5, 6, new(7), 8, TimeSpan.FromSeconds(3), TimeSpan.FromMilliseconds(4)),
        new LogPage(PageStatus.SourceDamaged, Cluster, Position, new(4), new(99), TimeSpan.MaxValue, new(10), new(20), Bytes),
        new LogPage(PageStatus.Ok, default, default, default, default, default, new(1), new(1), default),
        new LogPage(PageStatus.Ok, Cluster, Position, new(4), new(99), TimeSpan.Zero, new(10), new(20), Bytes, [Node, Node], PageEncoding.Zstd, 99, Chain, 7) { IsSourcePaused = true },
        new OpenSnapshotRequest(Node, Region, Cluster, ["flags"], ["routes"], true, new(7)) { Newest = Position.History, WithKeptRows = true, AcceptsStubs = true, Resumes = 5 },
        Proof, new OpenSnapshotAnswer(SnapshotStatus.Ok, 5, Bytes) { LacksValues = true, IsFenced = true, IsDurable = true, UnusedFor = TimeSpan.FromSeconds(6) },
        new NextBlockRequest(5, SnapshotSection.Records, Bytes, 8) { Skip = 3, AcceptsCompressed = true, Last = SnapshotSection.Records },
        new NextBlockAnswer(SnapshotStatus.SourceDamaged, Bytes) { ReadsAhead = true, Share = 0.5 },
        Context, Context with { WriteGateway = null }, new NodeHealth(Context, "lags") { Node = "eu-0" }, new NodeHealth(Context, null),
        new CallId(7, 9), new CommitManyRequest(Bytes) { Call = new(7, 9), Cluster = Cluster, OnBehalf = "checkout", History = Position.History, Authors = ["cert:admin", null] },
        new CommitManyAnswer([CommitOutcome.Committed(new(5)), CommitOutcome.Invalid("x")], Context), new CommitManyAnswer([], Context),
        Requirement, new GetManyRequest(Requirement, Bytes), new GetManyAnswer(ReadStatus.Overloaded, Context, Bytes, "problem"),
        new GetManyAnswer(ReadStatus.Ok, Context, default, null), new ScanRequest(Requirement, Bytes, Bytes, Bytes, 10, Bytes) { Flags = ScanFlags.KeysOnly | ScanFlags.Reverse, AcceptsMixedPages = true },
        new ScanRequest(default, default, default, default, 0, default), new ScanAnswer(ReadStatus.Invalid, Context, Bytes, Bytes, "problem"),
        new ScanRequest(Requirement, Bytes, default, default, 10, default) { AcceptsSharedPages = true },
        new ScanAnswer(ReadStatus.Ok, Context, Bytes, default, null) { RawLength = 7, ReadAt = new(4) },
        new WatchRequest(Requirement, Bytes, Position, 9, TimeSpan.FromSeconds(3)) { WithAuthors = true, MorePrefixes = Bytes }, new WatchRequest(default, default, null, 0, default),
        new WatchAnswer(ReadStatus.TooOld, Context, Bytes, Position, new(4), "problem") { Authors = Bytes, Guards = Bytes, HasMorePrefixes = true }, new WatchAnswer(ReadStatus.Ok, Context, default, Position, new(4), null),
        new HistoryRequest(Requirement, Bytes, HistoryFlags.Prefix, new(9), new(8), 7)
        {
            Time = new(6), Start = Bytes, TakesPages = true, Versions = Bytes,
        },
        new HistoryRequest(default, default, default, null, default, 0),
        new HistoryAnswer(ReadStatus.TooOld, Context, Bytes, Bytes, new(9), new(8), HistoryEnd.Log, new(7), "problem")
        {
            Skew = TimeSpan.FromDays(30), CompleteFrom = new(5), NextKey = Bytes,
        },
        new ResolveAnswer(ReadStatus.Ok, Context, Keyspace, "problem") { Corrections = "5 6" },
        new ResolveAnswer(ReadStatus.KeyspaceNotFound, Context, null, null),
        new ListKeyspacesRequest(Requirement, KeyspaceName.Parse("a"), 5), new ListKeyspacesRequest(Requirement, null, 5),
        new ListKeyspacesAnswer(ReadStatus.Ok, Context, [Keyspace, Keyspace with { Id = new(1) }], true, "problem"),
        new AuditRequest(Requirement, KeyspaceName.Parse("a"), "checkout", new(9), 5)
        {
            WithAllKeys = true, PagesKeys = true, KeysAfter = Bytes, Prefix = Bytes, Batch = "b",
        },
        Audited, Audited.Keys[0],
        new AuditAnswer(ReadStatus.Ok, Context, [Audited, Audited with { Principal = null, Keyspace = null, Keys = [] }], new(8), true, new(7), "problem"),
        Sample, new NodeTrend(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(4), [Sample, Sample with { Lag = null }]),
        new PinAnswer(5, Cluster, Position, "problem") { CanPoll = true },
        new StateHashAnswer(Position, Chain, Chain with { Low = 1 }, 100, "problem") { Share = 0.5 },
        Child, Status, Status with { LagRevisions = null, Lag = null, Upstreams = [], Children = [] },
        new HubMembersAnswer(HubAnswerStatus.Ok, [new(NodeId.Parse("hub-1"), "127.0.0.1:2")], NodeId.Parse("hub-0"), new(77), "problem", [new(NodeId.Parse("hub-3"), "127.0.0.1:3")], Cluster) { CommitIndex = new(78), CommitTerm = new(6) },
        new HubMemberInfo(NodeId.Parse("hub-1"), "127.0.0.1:1"),
        new HubMoveAnswer(HubAnswerStatus.Refused, "why", [new(Node, "127.0.0.1:1")], [Node]),
        new HubChangeAnswer(HubAnswerStatus.UnderWay, "problem"),
        new HubProgress(Cluster, Position, Chain, new(3), new(88), new(99), 1, new(7), new(55), [new(NodeId.Parse("hub-1"), "127.0.0.1:1")], new(66), [new(NodeId.Parse("hub-3"), "127.0.0.1:3")]) { AppliedTerm = new(7) },
        new ClusterStatus(Context, [Status, Status with { Lag = null }], ["silent-0"]) { Starting = [new(Node, "opening")] }, new StartingNode(Node, "opening"),
        new PeerRequest(Node, NodeId.Parse("eu-1"), Cluster, Position.History), new PeerAnswer(Cluster, Position.History, "problem"),
        new RosterEntry(Node, Region, NodeRole.Replica, "eu:5022", "10.0.0.1:5022", 3, IsRetired: true) { Absence = "has joined" },
        new RevokedNode("eu-0", "key", "Run"),
        Status with
        {
            Unreached = ["hub-1 port"], Invited = ["hub-2"], Revocation = "Run", RevokedNodes = [new("eu-0", "key", "Run")],
            Setup = "joined", RaftEndpoint = "10.0.0.1:32000", AwaitsMove = true,
        },
        Pin, Steering, Status with { Steering = Steering }, new SteeringAnswer(Status, "refusal"),
        Copy, Scrub, Status with { Condition = NodeCondition.Pulling, ReadsPerSecond = 1.5, Copy = Copy, Scrub = Scrub },
        Disk, Status with { Disk = Disk },
        new SummaryRequest(SummaryKind.List, "sh", "shop"), new KeyspaceContents(2, 30, true, new(4), [Bytes]) { IsEstimate = true, IsCounting = true },
        new KeyspaceSummary("shop", "shop.next", [Bytes], [Bytes], true)
        {
            IsStaged = true, State = Bytes, SeesRings = true, MaySteer = true, Contents = new(2, 30, true, new(4), [Bytes]),
            Corrections = "5 6",
        },
        new SummaryAnswer(ReadStatus.Ok, [new("shop", "shop", [Bytes], [], true)], "shop", true, "problem"),
        new CallerRights([AdminOperation.SeeCluster], true, 8, 2), new PersonRequest("idp", "{}", "ada", "ops", "key") { IsSignerOther = true },
        new PersonVerdict(["ops"], new("ops", "id", "ops/ada"), new([], false, null, 1), ["group"], 17, true),
        new CallerIdentity("ops", "id", "ops/ada"),
        new AccessVersion(Cluster, Position, Chain), new AccessPage(new(Cluster, Position, Chain), Bytes, Bytes),
        Requirement with { Credential = "id", Region = "eu" }, new CommitManyRequest(Bytes) { Credentials = ["id", null], Token = "token" },
        Status with { IsLagPlanned = true, AccessEnds = [], AllKeyspaces = ["flags", "flags.ring1"], CopyProblems = ["eu-0 serves the stable copy"] },
        Failing,
        Status with { FailingLoops = [Failing], CertificateEnd = DateTimeOffset.UnixEpoch, RenewalAdvice = "Run", CertificateKey = "key" },
        Status with { FeatureLevel = 8, OldDownstreams = [new(Node, Region, "", new(5))] },
        Restore, Status with { Restore = Restore, DismissedRestores = [Position.History], AccessPosition = Position },
        Status with { Holds = ["routes why"], Undecided = ["shop why"], Unapproved = ["flags"] },
        Context with { Dismissed = Position.History },
        new SourceDescription(Node, Cluster, Position, new(4), null, []) { Dismissed = [Position.History], Corrections = "5 6", LogTime = new(99), FeatureLevel = 7, IsFarAhead = true },
        new OpenPullAnswer(OpenPullStatus.Unavailable, 5, Cluster, Position, new(4), new(99), [], Chain)
        {
            Dismissed = [Position.History], IsRestoreUnconfirmed = true, FeatureLevel = 7, RestoreProof = Proof,
        },
        Shards, Shards.Values, Status with { Shards = Shards }, new GetManyRequest(Requirement, Bytes) { MayDefer = true, Hops = 3, Stubs = Bytes, IsBulk = true },
        new FetchRequest(Position, Bytes) { IsLocal = true, IsBulk = true }, new FetchAnswer(Position, Bytes, CopyState.Leaving),
        Readers, Readers.Rings[0], Hub with { Readers = Readers }, Below with { Readers = Readers },
        Application, Application.Troubles[0],
        Application with { StartRevision = 6 },
        Reader with
        {
            Application = "shop", Prefixes = ["shop/"], Causes = [5], CauseDurations = [TimeSpan.FromSeconds(1)], NamesCauses = true,
            StartAge = TimeSpan.FromSeconds(9), StartRevision = new(6), IsStarting = true, IsCrashed = true,
        },
        Reader, new LatestChange(Keyspace.Name, new(3)) { Age = TimeSpan.FromSeconds(4) }, new ReadersAnswer([Reader], [new(Keyspace.Name, new(3))]),
        new ReaderTableStatus(1, TimeSpan.FromSeconds(2), true), Status with { Readers = new(1, TimeSpan.FromSeconds(2), true) },
        Problem, Hub, Below, new Overview(Context, Hub, TimeSpan.FromSeconds(1), [Below], [Problem]), new ReportAnswer(TimeSpan.FromSeconds(2), Hub, TimeSpan.FromSeconds(3), RegionName.Parse("hub")) { WantsNodes = true },
        Context with { Ring = new(new(3), KeyspaceName.Parse("routes"), KeyspaceSettings.Default, new(2)), IsOwnRing = true },
        new ReadRequirement { KnowsRings = true }, new WatchRequest(default, Bytes, null, 1, TimeSpan.Zero) { Name = "routes" },
        new WatchRequest(default, Bytes, null, 1, TimeSpan.Zero) { Start = Bytes, PassesLoads = true },
        new AdminCall("hub-0:30000", "qs.IHub/Repair", "0", [new(new byte[] { 1, 2 })]),
        new ReaderReport("id", "Shop@web-1", new(Cluster, new(3), Context.Position), true, "problem", true)
        {
            Application = "Shop", Prefixes = ["shop/"], Causes = ["key a"], IsStarting = true, IsCrashed = true, Requests = new(9, 2),
            RecentRequests = new(5, 1), Unused = [new("sale", 7)], Reasons = ReaderReasons.FailingChecks,
            Exceptions = ["FormatException in Cart.Add"],
        },
        new UnusedKey("sale", 7), Reader with { Unused = [new("sale", 7)] }, Application with { Unused = [new("sale")] },
        Reader with { Reasons = ReaderReasons.Other | ReaderReasons.CatchingUp },
        new OperationCount("GET /", new(9, 2, 1, 3)), new OperationTotals("GET /", new(9, 2), new(5, 1), new(3, 1)),
        new OperationTotals("GET /", default, default, default) { Pace = new() { Successes = 3 } },
        new OperationPace { Successes = 6, Redirects = 5, Errors = 4, Lately = 3, Active = 2, Steady = 1, Pause = 30 },
        new ApplicationOperations("shop.ring1", "shop", "web", ["shop/"], [new("GET /", new(9, 2), new(5, 1), new(3, 1))], true),
        new ApplicationOperations("shop.ring1", "shop", "web", [], [new("GET /", default, default, default) { Pace = new() }], true)
        {
            Pace = new() { Successes = 6 }, Exceptions = [new("FormatException in Cart.Add", new(9, 2), new(5, 1), default)],
        },
        Application with { IsJob = true, CleanEndAge = TimeSpan.FromSeconds(3) },
        new AccessEnd("shop", DateTimeOffset.UnixEpoch, true), new RequestCount(9, 2, 1, 3),
        new Problem(HealthLevel.Attention, "lags", null, null, null, null) { StopsWrites = true, Kind = ProblemKind.Lagging, Subject = "shop" },
        default(NodeSample) with { LagRevisions = 1 },
        new ReaderTableStatus(1, default, true) { HasOperations = true }, new ReaderSummary([], default, true) { Operations = [] },
        new ReaderReport("1", "shop", default, true) { Operations = [] },
        Reader with { Requests = new(9, 2), RecentRequests = new(5, 1) },
        Application with { Requests = new(9, 2), RecentRequests = new(5, 1) },
        (Key)"a", default(Key), Condition.RevisionIs("a", new(3)), Mutation.Put("a", "value", "note", TimeSpan.FromMinutes(1)),
        new Expiry(new(8), new(5), new(3), "a"), new ValueId(1, 2), new ValueReference(new(1, 2), 3, 4, Chain), Staleness.Paused,
        new NodeHealth(Context, null) { Staleness = Staleness.CutOff },
        new WatchAnswer(ReadStatus.Ok, Context, default, Position, new(4), null) { Staleness = Staleness.Paused, Rest = Bytes },
        new RegionReport(NodeId.Parse("eu-0"), NodeId.Parse("hub-0"), Cluster, [Below]),
    ];

    private static ReaderSummary Readers => new([new(Keyspace.Name, [Application])], TimeSpan.FromSeconds(5), true);

    private static ApplicationReaders Application => new(
        "shop", "web", ["shop/"], 3, 2, 7, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2),
        [new(TroubleKind.Crashed, [5], 1, [TimeSpan.FromSeconds(3)], "example")]);

    private static ReaderRecord Reader => new(
        "checkout", "id", "name", Keyspace.Name, new(1), "problem", true, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3),
        [TimeSpan.MaxValue]);

    private static FailingLoop Failing => new("expiry", "keys stay", TimeSpan.FromSeconds(9), "IOException");

    private static HeardRestore Restore => new(Position.History, "node eu-0", "eu:5022");

    private static PullOverride Pin => new("ada", DateTimeOffset.UnixEpoch.AddYears(60), "a:1");

    private static SteeringStatus Steering => new("a:1", ["a:1", "b:2"], Pin with { Source = null }, Pin);

    private static NodeSample Sample => new(new(7), TimeSpan.FromSeconds(3), 99);

    private static AuditedRevision Audited => new(new(9), new(6), "checkout", KeyspaceName.Parse("a"), [new(ChangeKind.PrefixDeleted, Bytes)], 3)
    {
        OverriddenGuards = "not-empty", PutCount = 2, DeleteCount = 0, Batch = "b",
    };

    private static CopyStatus Copy => new(NodeId.Parse("hub-0"), 1, 2) { Share = 0.5, Left = TimeSpan.FromSeconds(3), IsPaused = true };

    private static DiskUsage Disk => new(1, 2, 3, 4, 5, 6, 7, "because") { CacheBytes = 8 };

    private static ShardStatus Shards => new(new(9), 32, 2, [1, 2], [2], IsSettled: true)
    {
        IsMoving = true, IsCacheOnly = true, Progress = 0.5, MovedBytes = 3, Problem = "problem", CacheBytes = 4, CacheMaxBytes = 5, Values = new(1, 2, 3, 4, 5),
        Owners = [Node], NextOwners = [Node], Left = TimeSpan.FromSeconds(3),
    };

    private static ScrubStatus Scrub => new(3, TimeSpan.FromSeconds(4), "damage") { Share = 0.5, Left = TimeSpan.FromSeconds(3) };

    private static Problem Problem => new(HealthLevel.Failed, "text", "qs status", RegionName.Parse("eu"), NodeId.Parse("eu-0"), "troubleshooting.md");

    private static HubOverview Hub => new(HealthLevel.Ok, new(1), 2.5, NodeId.Parse("hub-0"), new(3), 4, ["hub-0"], ["hub-1"], ["127.0.0.1:1"], RegionName.Parse("hub"), [Problem]);

    private static RegionOverview Below => new(
        RegionName.Parse("eu"), HealthLevel.Attention, "behind", RegionName.Parse("hub"), 1, 2, new(3), 4, TimeSpan.FromSeconds(5), 6.5, ["127.0.0.1:2"], [Problem], TimeSpan.FromSeconds(7))
    {
        Details = [Status], Silent = ["eu-2"],
    };

    private readonly ServiceProvider _services =
        new ServiceCollection().AddSerializer(serializer => serializer.AddAssembly(typeof(IHubGrain).Assembly)).BuildServiceProvider();

    private Serializer Serializer => _services.GetRequiredService<Serializer>();

    private static IEnumerable<Type> SerializableTypes => new[] { typeof(Revision), typeof(NodeStatus), typeof(LogPage), typeof(IHubGrain) }
        .SelectMany(type => type.Assembly.GetTypes())
        .Where(type => type.GetCustomAttribute<GenerateSerializerAttribute>(inherit: false) is not null);

    /// <summary>PublicValueTests makes samples of the results and options of the client, which surrogates carry in part.</summary>
    private static bool IsOfApplications(Type type) =>
        type.Namespace == "Quicksilver.Client" && (type.IsVisible || type.Name.Contains("Surrogate", StringComparison.Ordinal));

    private static FieldInfo[] Fields(Type type) =>
        Array.FindAll(type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic), field => !field.IsDefined(typeof(NonSerializedAttribute)));

    /// <summary>All fields as text, down to the bytes.</summary>
    private static string Dump(object? value) => value switch
    {
        null => "null",
        string text => $"\"{text}\"",
        Payload payload => Convert.ToHexString(payload.Span),
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        IEnumerable list => $"[{string.Join(", ", list.Cast<object?>().Select(Dump))}]",
        _ when value.GetType() is { IsPrimitive: true } or { IsEnum: true } || value is TimeSpan => $"{value}",
        _ => $"{value.GetType().Name}({string.Join(", ", Fields(value.GetType()).Select(field => $"{field.Name}={Dump(field.GetValue(value))}"))})",
    };

    [Fact]
    public void Every_sample_arrives_as_it_was_sent()
    {
        foreach (var sample in Samples)
        {
            // As a grain call carries it: the static type is known to both ends, and where it is not, the value tells.
            var received = Serializer.Deserialize<object>(Serializer.SerializeToArray(sample));
            Assert.Equal(sample.GetType(), received!.GetType());
            Assert.Equal(Dump(sample), Dump(received));
        }
    }

    [Fact]
    public void Every_sample_survives_the_copy_of_a_local_call()
    {
        var copier = _services.GetRequiredService<DeepCopier>();
        foreach (var sample in Samples)
        {
            Assert.Equal(Dump(sample), Dump(copier.Copy(sample)));
        }
    }

    [Fact]
    public void There_is_a_sample_of_every_serializable_type_and_of_every_field()
    {
        foreach (var type in SerializableTypes.Where(type => !type.IsAssignableTo(typeof(Exception)) && !IsOfApplications(type)))
        {
            var samples = Samples.Where(sample => sample.GetType() == type).ToList();
            Assert.True(samples.Count > 0, $"There is no sample of {type}.");
            foreach (var field in Fields(type))
            {
                var empty = field.FieldType.IsValueType ? Dump(Activator.CreateInstance(field.FieldType)) : "null";
                Assert.True(samples.Exists(sample => Dump(field.GetValue(sample)) != empty), $"No sample of {type} sets {field.Name}.");
            }
        }
    }

    [Fact]
    public void Every_serializable_type_has_an_alias_of_its_own_so_that_it_can_be_renamed()
    {
        var aliases = SerializableTypes.Select(type => type.GetCustomAttribute<AliasAttribute>(inherit: false)?.Alias ?? $"none: {type}").ToList();
        Assert.All(aliases, alias => Assert.StartsWith("qs.", alias, StringComparison.Ordinal));
        Assert.Equal(aliases.Count, aliases.Distinct().Count());
    }

    [Fact]
    public void There_is_a_sample_of_every_kind_of_outcome() => Assert.Equal(
        Enum.GetValues<CommitKind>().Where(kind => kind != CommitKind.Unspecified),
        Samples.OfType<CommitOutcome>().Select(outcome => outcome.Kind).Order());

    [Fact]
    public void An_exception_arrives_with_all_it_says()
    {
        var sent = new QuicksilverException(
            QuicksilverErrorCode.Overloaded, "full", WriteOutcome.Unknown, new QuicksilverException(QuicksilverErrorCode.NotYet, "inner"))
        {
            RetryAfter = TimeSpan.FromMilliseconds(50), OperationId = Operation, Position = Position,
        };
        var received = Serializer.Deserialize<QuicksilverException>(Serializer.SerializeToArray(sent));
        Assert.Equal((sent.Code, sent.Outcome, sent.Message), (received!.Code, received.Outcome, received.Message));
        Assert.Equal((sent.RetryAfter, sent.OperationId, sent.Position), (received.RetryAfter, received.OperationId, received.Position));
        Assert.Equal(QuicksilverErrorCode.NotYet, Assert.IsType<QuicksilverException>(received.InnerException).Code);

        var bare = Serializer.Deserialize<Exception>(Serializer.SerializeToArray<Exception>(new QuicksilverException(QuicksilverErrorCode.NotYet, "x")));
        var typed = Assert.IsType<QuicksilverException>(bare);
        Assert.Equal((null, null, null), (typed.RetryAfter, typed.OperationId, typed.Position));
        Assert.Equal(WriteOutcome.NotAWrite, typed.Outcome);
    }

    [Fact]
    public void A_malformed_data_exception_arrives_with_its_message()
    {
        var received = Serializer.Deserialize<Exception>(Serializer.SerializeToArray<Exception>(new MalformedDataException("why")));
        Assert.Equal("why", Assert.IsType<MalformedDataException>(received).Message);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(127)]
    [InlineData(128)]
    [InlineData(1_000_000)]
    [InlineData(Limits.MaxMessageBytes)]
    public void A_payload_of_any_size_arrives(int size)
    {
        var bytes = new byte[size];
        new Random(size).NextBytes(bytes);
        var received = Serializer.Deserialize<CommitManyRequest>(Serializer.SerializeToArray(new CommitManyRequest(new(bytes))));
        Assert.Equal(bytes, received!.Commands.Memory.ToArray());
    }

    [Fact]
    public void A_payload_that_claims_more_than_any_message_has_is_refused_without_making_room_for_it()
    {
        var sent = Serializer.SerializeToArray(new Payload(new byte[Limits.MaxMessageBytes + 1]));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<MalformedDataException>(() => Serializer.Deserialize<Payload>(sent));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1_000_000);
    }

    public void Dispose() => _services.Dispose();
}
