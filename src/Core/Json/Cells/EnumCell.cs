using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>Reads a member of an enum by its name or number. Names match as those of properties do.</summary>
internal sealed partial class EnumCell : CellType
{
    private readonly JsonTypeInfo _contract;
    private readonly bool _isFlags;
    private readonly Member[] _members;
    private readonly ILookup<string, Member> _byName;
    private readonly ILookup<string, Member> _byLooseName;

    public EnumCell(JsonTypeInfo contract)
        : this(contract, MembersOf(contract))
    {
    }

    private EnumCell(JsonTypeInfo contract, Member[] members)
        : base(members is [var first, ..] ? first.Name : "0")
    {
        (_contract, _members, _isFlags) = (contract, members, contract.Type.IsDefined(typeof(FlagsAttribute)));
        _byName = members.ToLookup(member => member.Name);
        _byLooseName = members.ToLookup(member => Loosen(member.Name));
    }

    public override string? ToJson(string text)
    {
        if (Find(text) is { } member)
        {
            return member.Json;
        }

        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            var digits = number.ToString(CultureInfo.InvariantCulture);
            return _isFlags || _members.Any(one => one.Number == digits) ? digits : null;
        }

        var parts = _isFlags ? Array.ConvertAll(text.Split(',', StringSplitOptions.TrimEntries), Find) : [null];
        return parts.Contains(null)
            ? null
            : JsonSerializer.Serialize(Enum.Parse(_contract.Type, string.Join(',', parts.Select(part => part!.Field))), _contract);
    }

    /// <summary>True if the text is the name of a member.</summary>
    public bool IsName(string text) => Find(text) is not null;

    /// <summary>The name of the member that has a number; null if there is none.</summary>
    public string? NameOf(string number) => Array.Find(_members, member => member.Number == number)?.Name;

    private Member? Find(string text)
    {
        if (_byName[text].FirstOrDefault() is { } exact)
        {
            return exact;
        }

        var loose = text.Any(char.IsLetter) ? _byLooseName[Loosen(text)] : [];
        return loose.DistinctBy(member => member.Number).ToArray() is [var only] ? only : null;
    }

    private static string Loosen(string name) => StoredName.Loosen(MeaningfulSeparator().Replace(name, "."));

    /// <summary>The rating AA- is not AA, and version 1-10 is not 11-0.</summary>
    [GeneratedRegex(@"^-|-\z|(?<=[0-9])[-_ ](?=[0-9])")]
    private static partial Regex MeaningfulSeparator();

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The trimmer keeps all fields of an enum.")]
    private static Member[] MembersOf(JsonTypeInfo contract)
    {
        var fields = contract.Type.GetFields(BindingFlags.Public | BindingFlags.Static);
        return Array.ConvertAll(fields, field =>
        {
            var value = (Enum)Enum.Parse(contract.Type, field.Name);
            var json = JsonSerializer.SerializeToElement(value, contract);
            var name = json.ValueKind == JsonValueKind.String && Enum.GetName(contract.Type, value) == field.Name
                ? json.GetString()!
                : field.GetCustomAttribute<JsonStringEnumMemberNameAttribute>()?.Name ?? field.Name;
            return new Member(field.Name, name, value.ToString("D"), json.GetRawText());
        });
    }

    /// <param name="Name">The application's own JSON name, if it has chosen one.</param>
    /// <param name="Json">What the serializer writes for the member.</param>
    private sealed record Member(string Field, string Name, string Number, string Json);
}
