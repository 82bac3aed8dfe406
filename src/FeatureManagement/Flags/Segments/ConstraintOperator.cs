namespace Quicksilver.FeatureManagement;

/// <summary>How the values of a constraint and the attribute are read.</summary>
internal enum AttributeKind
{
    Text,
    Number,
    Time,
    Version,
}

/// <param name="Name">As it is stored.</param>
/// <param name="Word">As <c>qs flag segment --where</c> takes it.</param>
/// <param name="Phrase">What the attribute does, with <c>{0}</c> for the values.</param>
/// <param name="Accepts">For all kinds but text: takes the sign of the comparison of the attribute with the value.</param>
internal sealed record ConstraintOperator(string Name, string Word, AttributeKind Kind, string Phrase, Predicate<int>? Accepts = null)
{
    public static IReadOnlyList<ConstraintOperator> All { get; } =
    [
        new("IN", "in", AttributeKind.Text, "is {0}"),
        new("NOT_IN", "not in", AttributeKind.Text, "is {0}"),
        new("STR_STARTS_WITH", "starts-with", AttributeKind.Text, "starts with {0}"),
        new("STR_ENDS_WITH", "ends-with", AttributeKind.Text, "ends with {0}"),
        new("STR_CONTAINS", "contains", AttributeKind.Text, "contains {0}"),
        new("NUM_EQ", "=", AttributeKind.Number, "is the number {0}", sign => sign == 0),
        new("NUM_GT", ">", AttributeKind.Number, "is a number above {0}", sign => sign > 0),
        new("NUM_GTE", ">=", AttributeKind.Number, "is a number of at least {0}", sign => sign >= 0),
        new("NUM_LT", "<", AttributeKind.Number, "is a number below {0}", sign => sign < 0),
        new("NUM_LTE", "<=", AttributeKind.Number, "is a number of at most {0}", sign => sign <= 0),
        new("DATE_AFTER", "after", AttributeKind.Time, "is after {0}", sign => sign > 0),
        new("DATE_BEFORE", "before", AttributeKind.Time, "is before {0}", sign => sign < 0),
        new("SEMVER_EQ", "version=", AttributeKind.Version, "is version {0}", sign => sign == 0),
        new("SEMVER_GT", "version>", AttributeKind.Version, "is a version after {0}", sign => sign > 0),
        new("SEMVER_GTE", "version>=", AttributeKind.Version, "is version {0} or later", sign => sign >= 0),
        new("SEMVER_LT", "version<", AttributeKind.Version, "is a version before {0}", sign => sign < 0),
        new("SEMVER_LTE", "version<=", AttributeKind.Version, "is version {0} or earlier", sign => sign <= 0),
    ];

    public bool TakesList => Kind == AttributeKind.Text;

    public static ConstraintOperator? Find(string name) => All.FirstOrDefault(one => one.Name == name);
}
