using Quicksilver.FeatureManagement;

namespace Quicksilver.Cli.Import;

/// <summary>A set of callers: those who meet all constraints of any alternative. Each alternative becomes a segment.</summary>
internal sealed record Callers(IReadOnlyList<Constraint[]> Alternatives)
{
    /// <summary>Negation multiplies alternatives, so their number is checked at each step.</summary>
    private const int MaxAlternatives = 256;

    public static Callers All { get; } = new([[]]);

    public static Callers None { get; } = new([]);

    public static Callers Of(Constraint constraint) => constraint.Values is [] ? None : new([[constraint]]);

    public Callers Or(Callers other) => Checked([.. Alternatives, .. other.Alternatives]);

    /// <summary>No two alternatives of the result have a common caller, if that holds for both sides.</summary>
    public Callers And(Callers other) => Checked([.. Alternatives.SelectMany(own => other.Alternatives.Select(more => own.Union(more).ToArray()))]);

    /// <summary>No two alternatives of the result have a common caller.</summary>
    public Callers Not() => Alternatives.Aggregate(
        All, (rest, all) => rest.And(new([.. all.Select((constraint, i) => (Constraint[])[.. all[..i], constraint.Negate()])])));

    /// <summary>The same callers, each in one alternative. A caller in two segments would be drawn twice for a percentage.</summary>
    public Callers Disjoint() =>
        Alternatives.Index().Aggregate(None, (done, next) => done.Or(new Callers([next.Item]).And(new Callers([.. Alternatives.Take(next.Index)]).Not())));

    private static Callers Checked(List<Constraint[]> alternatives) =>
        alternatives.Count <= MaxAlternatives ? new(alternatives) : throw new NotSupportedException("its rules have too many alternatives");
}
