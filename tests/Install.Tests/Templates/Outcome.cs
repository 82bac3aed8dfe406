namespace Quicksilver.Install.Tests.Templates;

/// <summary>What became of one change.</summary>
/// <param name="Result">That of <c>qs rollout wait</c>, or one of the constants.</param>
/// <param name="Doubts">Their kinds.</param>
/// <param name="Status">What <c>qs rollout status</c> printed at the end.</param>
internal sealed record Outcome(string Result, string[] Doubts, bool HasLeftFirstRing, TimeSpan Duration, string Status)
{
    public const string TakenBack = "takenBack";
    public const string WaitsForPerson = "waits";
    public const string NoResult = "noResult";

    public bool IsStopped => Result is TakenBack or WaitsForPerson;

    public bool HasArrived => Result is "passed" or "passedWithDoubts";

    public bool ShowsHarm => Doubts.Any(kind => kind is "collapsed" or "failing");

    public override string ToString() =>
        $"{Result}{(Doubts.Length > 0 ? $"({string.Join('+', Doubts)})" : "")}{(IsStopped && HasLeftFirstRing ? " in ring 2" : "")} "
        + $"{Duration.TotalSeconds:F0}s";
}
