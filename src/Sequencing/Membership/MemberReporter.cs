using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Says in the log, and through <see cref="RaftNodeOptions.Report"/>, what a node does or waits for.</summary>
internal sealed partial class MemberReporter(HubMember self, Action<string> report, Formation formation, ILogger logger)
{
    private string AwaitingApproval => $"waiting until it is added to the hub ('qs hub add {self.Node} --endpoint {self.EndpointText}')";

    private string Obstacles => formation.Obstacles is { Length: > 0 } obstacles
        ? $"{obstacles} (Raft ports: {string.Join(", ", formation.Missing)})"
        : "";

    public void OnEntered(LifecycleState state, LifecycleState before, MemberFacts facts)
    {
        var (revision, index) = (facts.Store.Position.Revision.Value, facts.Store.AppliedIndex.Value);
        switch (state)
        {
            case LifecycleState.Forming:
                ReportForming();
                break;
            case LifecycleState.AwaitingApproval or LifecycleState.AwaitingRepair:
                report("asking the hub whether it is a member");
                break;
            case LifecycleState.Copying:
                report("copying the data of another hub member");
                if (facts.HasMembers)
                {
                    LogBehind(self.Node, index);
                }

                break;
            case LifecycleState.Learner:
                report("joining the hub");
                LogJoining(self.Node, revision, index);
                break;
            case LifecycleState.Voter when before == LifecycleState.Learner:
                LogJoined(self.Node);
                break;
            case LifecycleState.Voter when before == LifecycleState.Copying:
                LogCopied(self.Node, revision, index);
                break;
            case LifecycleState.Voter when before == LifecycleState.Fenced:
                LogDismissed(self.Node);
                break;
            case LifecycleState.Voter:
                report("joining the hub");
                break;
        }
    }

    public void ReportForming() =>
        report($"waiting for the other members of a new hub{(Obstacles is { Length: > 0 } obstacles ? $": {obstacles}" : "")}");

    public void Report(MemberAction.Report notice)
    {
        switch (notice.Notice)
        {
            case MemberNotice.MembersMissing:
                LogMissing(Obstacles);
                break;
            case MemberNotice.FormedWithoutIt:
                LogFormedWithout(notice.Member!.Node, notice.Member.EndpointText);
                break;
            case MemberNotice.NoLeaderAnswers:
                LogUnanswered(self.Node);
                break;
            case MemberNotice.NotApproved:
                report(AwaitingApproval);
                LogNotApproved(self.Node, self.EndpointText);
                break;
            case MemberNotice.ApprovedElsewhere:
                report(AwaitingApproval);
                LogApprovedElsewhere(self.Node, notice.Member!.EndpointText, self.EndpointText);
                break;
        }
    }

    /// <param name="heard">Null if the restore was dismissed meanwhile.</param>
    public void ReportRestore(HeardRestore? heard)
    {
        report("its data is from before the hub was restored; looking for the restored hub");
        if (heard is not null)
        {
            LogFenced(self.Node, heard.Report, heard.Command);
        }
    }

    public void DemandRepair(Exception why)
    {
        var cause = why is MemberRemovedException ? "is from before the hub was restored" : "was lost or damaged";
        report($"waiting for 'qs hub repair {self.Node}', because its data {cause}");
        LogAwaitsRepair(why is MemberRemovedException ? "The restored hub counts this node as a member." : why.Message, self.Node);
    }

    [LoggerMessage(21, LogLevel.Information, "Waiting for the initial hub members: {Missing}")]
    private partial void LogMissing(string missing);

    [LoggerMessage(22, LogLevel.Information, "Hub bootstrapped with {Count} members")]
    public partial void LogFormed(int count);

    [LoggerMessage(23, LogLevel.Information, "This node has no data, but {Node} ({Endpoint}) belongs to an initialised hub. Asking the leader whether this node may join")]
    private partial void LogFormedWithout(NodeId node, string endpoint);

    [LoggerMessage(24, LogLevel.Warning, "{Node} has no data or has lost its votes, and no leader of the hub answers whether it is a member; asking again. Start the other hub nodes if they are not running")]
    private partial void LogUnanswered(NodeId node);

    [LoggerMessage(25, LogLevel.Warning, "{Node} is not a member of the hub and waits to be added. Run 'qs hub add {Node} --endpoint {Endpoint}' against another hub node, or stop this node")]
    private partial void LogNotApproved(NodeId node, string endpoint);

    [LoggerMessage(26, LogLevel.Warning, "{Node} was approved for {Invited} but Quicksilver:Hub:Members has {Endpoint}; waiting until they match. Correct the setting, or repeat 'qs hub add' with that endpoint")]
    private partial void LogApprovedElsewhere(NodeId node, string invited, string endpoint);

    [LoggerMessage(27, LogLevel.Warning, "{Node} has applied Raft entry {Index}, and the leader has truncated its log beyond that; copying the data of another member. If this repeats, the member is too slow")]
    private partial void LogBehind(NodeId node, long index);

    [LoggerMessage(28, LogLevel.Information, "{Node} copied the data of another member (revision {Revision}, Raft index {Index}) and takes part again")]
    private partial void LogCopied(NodeId node, long revision, long index);

    [LoggerMessage(3, LogLevel.Information, "{Node} installed a snapshot (revision {Revision}, Raft index {Index}) and requests to join")]
    private partial void LogJoining(NodeId node, long revision, long index);

    [LoggerMessage(4, LogLevel.Information, "{Node} joined the hub")]
    private partial void LogJoined(NodeId node);

    [LoggerMessage(29, LogLevel.Warning, "{Why} Waiting for 'qs hub repair {Node}'; this node then rejoins without a restart")]
    private partial void LogAwaitsRepair(string why, NodeId node);

    [LoggerMessage(30, LogLevel.Warning, "{Node} takes no writes and serves only reads: {Report}. It joins the restored hub if that is among its Quicksilver:Hub:Members; otherwise stop it. If the restore was a test or a mistake, run '{Command}'")]
    private partial void LogFenced(NodeId node, string report, string command);

    [LoggerMessage(32, LogLevel.Warning, "{Node} takes no part in the hub and serves only reads: {Why}. See docs/troubleshooting.md#a-hub-member-has-a-new-address")]
    public partial void LogMisplaced(NodeId node, string? why);

    [LoggerMessage(31, LogLevel.Information, "The restore was dismissed; {Node} takes part in the hub again")]
    private partial void LogDismissed(NodeId node);
}
