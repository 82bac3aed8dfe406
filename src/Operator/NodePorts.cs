namespace Quicksilver.Operator;

/// <summary>The ports of every node of the chart.</summary>
internal static class NodePorts
{
    public const int Http = 8080;
    public const int Gateway = 30000;
    public const int Raft = 32000;
}
