using Orleans.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// The name of <see cref="Payload"/> on the wire. Orleans sends the name of a result's type, and for this one the nodes of version 0.7
/// know no alias. So the name has the namespace and the assembly of that version.
/// </summary>
internal sealed class PayloadName : ITypeConverter
{
    public const string TypeName = "Quicksilver.Model.Payload";

    private const string WithAssembly = TypeName + ",Quicksilver.Orleans.Model";

    public bool TryFormat(Type type, out string formatted)
    {
        formatted = WithAssembly;
        return type == typeof(Payload);
    }

    public bool TryParse(string formatted, out Type type)
    {
        type = typeof(Payload);
        return formatted == WithAssembly;
    }
}
