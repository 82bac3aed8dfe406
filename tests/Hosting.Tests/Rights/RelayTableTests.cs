using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: no argument of a relayed call reaches a grain without a decision about it. Method: cases that are generated from the list of
/// methods. They state by type and name what must happen to each parameter, independently of the rows.
/// </summary>
public sealed class RelayTableTests : IAsyncDisposable
{
    private static readonly CallerIdentity s_caller = new("ann", "key", null);
    private static readonly NodeId s_node = NodeId.Parse("hub-1");

    /// <summary>The types whose values a caller may choose freely.</summary>
    private static readonly Type[] s_free =
    [
        typeof(bool), typeof(long), typeof(string), typeof(TimeSpan), typeof(Revision), typeof(LogTime), typeof(HistoryId),
        typeof(ClusterUuid), typeof(KeyspaceName), typeof(RegionName[]), typeof(SummaryRequest),
    ];

    private readonly GateBench _bench = new();

    private RelayTable Table => _bench.Services.GetRequiredService<RelayTable>();

    private IEnumerable<RelayRow> Rows => AdminMethods.All.Select(Table.Find).OfType<RelayRow>();

    [Fact]
    public void Exactly_the_methods_with_an_operation_have_a_row() => Assert.Equal(
        AdminMethods.All.Where(method => method.Operation != AdminOperation.Unspecified).Select(method => method.Name),
        Rows.Select(row => row.Method.Name));

    [Fact]
    public void A_row_that_leaves_an_argument_undecided_cannot_be_built() =>
        Assert.Throws<ArgumentException>(() => RelayRow.Row((IHubGrain grain) => grain.Remove(RelayRow.Any<NodeId>(), false)));

    [Fact]
    public void Backups_and_calls_that_name_their_caller_are_judged_by_the_node_that_answers() => Assert.All(Rows, row =>
    {
        Type[] naming = [typeof(ReadRequirement), typeof(ScanRequest), typeof(CallerIdentity)];
        var namesCaller = row.Method.Parameters.Any(parameter => naming.Contains(parameter.ParameterType));
        Assert.Equal(namesCaller || row.Method.Operation == AdminOperation.TakeBackup, row.IsJudgedByTarget);
    });

    [Fact]
    public void Each_argument_is_replaced_checked_or_known_to_be_free() => Assert.All(
        from row in Rows from parameter in row.Method.Parameters select (row.Method.Name, row, parameter),
        one => Check(one.row, one.parameter));

    private static void Check(RelayRow row, ParameterInfo parameter)
    {
        var foreign = default(ReadRequirement) with { OnBehalf = "root", Credential = "other", Region = "us" };
        var own = default(ReadRequirement) with { OnBehalf = "ann", Credential = "key" };
        var type = Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType;
        switch (type.Name, parameter.Name)
        {
            case (nameof(String), "by"):
                Assert.Equal("ann", Bind("root"));
                break;
            case (nameof(Boolean), "force"):
                Assert.Equal(AdminOperation.SteerCluster, row.OperationWith(With(false)));
                Assert.Equal(AdminOperation.ChangeCluster, row.OperationWith(With(true)));
                break;
            case (nameof(Int64), "session"):
                Assert.Equal(0L, Bind(7L));
                break;
            case (nameof(CallerIdentity), _):
                Assert.Equal(s_caller, Bind(s_caller with { Principal = "root" }));
                break;
            case (nameof(ReadRequirement), _):
                Assert.Equal(own, Bind(foreign));
                break;
            case (nameof(ScanRequest), _):
                Assert.Equal(own, ((ScanRequest)Bind(Blank<ScanRequest>() with { Requirement = foreign })!).Requirement);
                Refuses([null]);
                break;
            case (nameof(NextPageRequest), _):
                Assert.Equal(0, ((NextPageRequest)Bind(Blank<NextPageRequest>() with { Session = 7 })!).Session);
                break;
            case (nameof(NextBlockRequest), _):
                Assert.Equal(0, ((NextBlockRequest)Bind(Blank<NextBlockRequest>() with { Session = 7 })!).Session);
                break;
            case (nameof(OpenPullRequest), _):
                Refuses(null, Blank<OpenPullRequest>() with { Child = s_node });
                break;
            case (nameof(OpenSnapshotRequest), _):
                Refuses(null, Blank<OpenSnapshotRequest>() with { Child = s_node });
                break;
            case (nameof(NodeId), _):
                Assert.Equal(s_node, Bind(s_node));
                Refuses(default(NodeId));
                break;
            case (nameof(HubMemberInfo), _):
                Refuses(null, new HubMemberInfo(default, ""));
                break;
            case ("RosterEntry[]", _):
                Refuses(null, Array.Empty<RosterEntry>(), new[] { Blank<RosterEntry>() });
                break;
            case ("String[]", _):
                string[] chosen = ["secrets"];
                Assert.Null(Bind(null));
                Refuses([chosen]);
                break;
            default:
                Assert.Contains(type, s_free);
                break;
        }

        object?[] With(object? value) => Array.ConvertAll(row.Method.Parameters, one => one == parameter ? value : Usual(one.ParameterType));

        object? Bind(object? value) => row.Bind(new(row.Method, "hub", s_caller, "ann"), With(value))[parameter.Position];

        void Refuses(params object?[] values) => Assert.All(
            values, value => Assert.Equal(QuicksilverErrorCode.InvalidRequest, Assert.Throws<QuicksilverException>(() => Bind(value)).Code));
    }

    private static object? Usual(Type type) => type == typeof(NodeId) ? s_node : Array.CreateInstance(type, 1).GetValue(0);

    private static T Blank<T>() => (T)RuntimeHelpers.GetUninitializedObject(typeof(T));

    public ValueTask DisposeAsync() => _bench.DisposeAsync();
}
