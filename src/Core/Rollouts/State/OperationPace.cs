using System.Text.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>How many answers of each kind an operation gets in a minute. An earlier burst raises none of these figures.</summary>
[GenerateSerializer, Immutable, Alias("qs.OperationPace")]
internal sealed record OperationPace
{
    private const double Max = 1e12;

    public static OperationPace None { get; } = new();

    [Id(0), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Successes { get; init; }

    [Id(1), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Redirects { get; init; }

    /// <summary>Failures and client errors, in the calmest part of the hour.</summary>
    [Id(2), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Errors { get; init; }

    /// <summary>Failures, client errors and redirects of the last minutes.</summary>
    [Id(3), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Lately { get; init; }

    /// <summary>The successes and redirects of an operation that is still being called, and otherwise 0.</summary>
    [Id(4), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Active { get; init; }

    /// <summary>As <see cref="Active"/>, but only if the operation has had some in nearly every minute.</summary>
    [Id(5), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Steady { get; init; }

    /// <summary>The seconds for which the operation may wait for room in a report; 0 if reports have room for all operations.</summary>
    [Id(6), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public double Pause { get; init; }

    /// <summary>Null if no pace is known.</summary>
    public static OperationPace? Sum(IEnumerable<OperationPace?> paces) => paces.OfType<OperationPace>().Aggregate(
        (OperationPace?)null, (sum, one) => sum is null ? one : sum.Add(one));

    public double All() => Successes + Redirects + Errors;

    /// <summary>For figures from another process, and for the state, in which more digits would only take room.</summary>
    public OperationPace Bounded() =>
        Combine(this, static (perMinute, _) => double.IsNaN(perMinute) ? 0 : Math.Round(Math.Clamp(perMinute, 0, Max), 2));

    /// <summary>The pauses are those of the busier node, since the requests of the other node only shorten them.</summary>
    private OperationPace Add(OperationPace other) =>
        Combine(other, static (first, second) => first + second) with { Pause = All() >= other.All() ? Pause : other.Pause };

    private OperationPace Combine(OperationPace other, Func<double, double, double> combine) => new()
    {
        Successes = combine(Successes, other.Successes), Redirects = combine(Redirects, other.Redirects),
        Errors = combine(Errors, other.Errors), Lately = combine(Lately, other.Lately),
        Active = combine(Active, other.Active), Steady = combine(Steady, other.Steady), Pause = combine(Pause, other.Pause),
    };
}
