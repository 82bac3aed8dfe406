using System.Globalization;

namespace Quicksilver.FeatureManagement;

/// <summary>A checked <see cref="Constraint"/>. Safe for concurrent use.</summary>
internal sealed class ConstraintRule
{
    /// <summary>A longer list is given as its number.</summary>
    private const int MaxListed = 5;

    private readonly Constraint _constraint;
    private readonly ConstraintOperator _operator;
    private readonly HashSet<string>? _set;
    private readonly object? _value;
    private readonly bool _isNegated;
    private readonly bool _isEquality;
    private readonly Dialect? _dialect;

    private ConstraintRule(Constraint constraint, ConstraintOperator how, object? value, Dialect? dialect)
    {
        (_constraint, _operator, _value, _dialect) = (constraint, how, value, dialect);
        _isNegated = constraint.Inverted != (how.Name == "NOT_IN");
        _isEquality = how.Name is "IN" or "NOT_IN";
        _set = _isEquality || how.Name == "STR_CONTAINS" ? new(constraint.Values, StringComparer.FromComparison(Comparison)) : null;
    }

    public string Attribute => _constraint.ContextName;

    public string Text
    {
        get
        {
            if (_constraint is { Operator: "STR_STARTS_WITH", Values: [""] } && _dialect == Dialect.Flagd)
            {
                return $"{_constraint.ContextName} is {(_isNegated ? "missing or not text" : "text")}";
            }

            var values = _constraint.Values.Distinct().ToArray();
            var listed = values.Length > MaxListed ? $"one of {values.Length} values" : string.Join(" or ", values.Select(one => one == "" ? "empty" : one));
            var phrase = !_isNegated ? _operator.Phrase
                : _operator.Phrase.Split(' ', 2) is [var verb and not "is", var rest] ? $"does not {verb[..^1]} {rest}"
                : $"is not{_operator.Phrase["is".Length..]}";
            return $"{_constraint.ContextName} {string.Format(CultureInfo.InvariantCulture, phrase, listed)}"
                + (_constraint.CaseInsensitive && _operator.TakesList ? " in any case" : "") + (_constraint.OrMissing ? " (or is missing)" : "");
        }
    }

    private StringComparison Comparison => _constraint.CaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    /// <summary>Throws <see cref="InvalidFlagException"/>.</summary>
    public static ConstraintRule Of(Constraint constraint, Dialect? dialect)
    {
        var (name, values) = (constraint.ContextName, constraint.Values);
        var how = ConstraintOperator.Find(constraint.Operator)
            ?? throw new InvalidFlagException($"the constraint on '{name}' has the unknown operator '{constraint.Operator}'");
        if (name.Length == 0 || values.Length == 0 || (values.Length > 1 && !how.TakesList))
        {
            throw new InvalidFlagException(name.Length == 0
                ? "a constraint names no attribute"
                : $"the constraint on '{name}' must have {(how.TakesList ? "at least" : "exactly")} one value");
        }

        var needed = how.Kind switch
        {
            AttributeKind.Number => "a number, such as 1.5",
            AttributeKind.Time => "a time with its offset, such as 2027-01-04T09:00Z",
            _ => "a version, such as 2.3.0",
        };
        return new(constraint, how, CallerAttributes.Parse(values[0], how.Kind)
            ?? throw new InvalidFlagException($"the constraint on '{name}' needs {needed}"), dialect);
    }

    /// <summary>Invariant: a missing or unreadable attribute does not match a negated constraint either, unless it says so.</summary>
    public bool Matches(CallerAttributes caller)
    {
        var holds = ValueOf(caller) switch
        {
            null => null,
            string text => Holds(caller, text, isItem: false),
            object?[] items => HoldsForAny(caller, items),
            var one => Holds(caller, one, isItem: false),
        };
        return holds is { } isTrue ? isTrue != _isNegated : _constraint.OrMissing;
    }

    /// <summary>For a caller that does not match. It quotes the attribute, so it is not for a log.</summary>
    public string ExplainMiss(CallerAttributes caller) => $"it requires that {Text}, but " + ValueOf(caller) switch
    {
        null when caller.FindSimilar(_constraint.ContextName) is { } similar => $"the attribute is missing: '{similar}' differs in case",
        null => "the attribute is missing",
        Unusable value => $"the attribute {value.Reason}",
        object?[] items => $"the attribute is the list [{string.Join(", ", items.Select(AttributeValues.TextOf))}]",
        var value when caller.Read(_constraint.ContextName, value, _operator.Kind) is null =>
            $"'{AttributeValues.TextOf(value)}' is not a {CallerAttributes.NounOf(_operator.Kind)}",
        var value => $"the attribute is '{AttributeValues.TextOf(value)}'",
    };

    private object? ValueOf(CallerAttributes caller)
    {
        var value = caller.ValueOf(_constraint.ContextName);
        return value is null || _dialect is null ? value : _dialect.Convert(value, _constraint, _operator.Kind);
    }

    /// <summary>Null if no item meets the operator, and one cannot be read.</summary>
    private bool? HoldsForAny(CallerAttributes caller, object?[] items)
    {
        bool? holds = false;
        for (var i = 0; i < items.Length && holds != true; i++)
        {
            holds |= items[i] is { } item ? Holds(caller, item, isItem: true) : false;
        }

        return holds;
    }

    /// <summary>Null if the value cannot be read. A list contains only whole items: "admin" is not in a list that has "nonadmin".</summary>
    private bool? Holds(CallerAttributes caller, object value, bool isItem) =>
        caller.Read(_constraint.ContextName, value, _operator.Kind) switch
    {
        null => null,
        string text when _set is not null && (_isEquality || isItem) => _set.Contains(text),
        string text => HasPart(text),
        var parsed => _operator.Accepts!(CallerAttributes.Compare(parsed, _value!)),
    };

    private bool HasPart(string text)
    {
        foreach (var part in _constraint.Values)
        {
            if (_operator.Name == "STR_CONTAINS" ? text.Contains(part, Comparison)
                : _operator.Name == "STR_STARTS_WITH" ? text.StartsWith(part, Comparison) : text.EndsWith(part, Comparison))
            {
                return true;
            }
        }

        return false;
    }
}
