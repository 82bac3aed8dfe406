namespace Quicksilver.Model;

/// <summary>
/// A starting node answers with one line of text. These beginnings of it are part of the protocol: other builds recognize them.
/// </summary>
internal static class StartingSteps
{
    public static string AwaitingRepair(NodeId member) => $"waiting for 'qs hub repair {member}'";
}
