using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Gives Newtonsoft.Json the forms of <see cref="ClientJsonConverter"/>.</summary>
internal sealed class ClientNewtonsoftConverter : NewtonsoftConverter
{
    protected override IReadOnlyDictionary<Type, IJsonForm> Forms => ClientJsonConverter.Forms;
}
