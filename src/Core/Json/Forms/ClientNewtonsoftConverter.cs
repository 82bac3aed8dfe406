using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Gives Newtonsoft.Json the forms of <see cref="ClientJsonConverter"/>.</summary>
internal sealed class ClientNewtonsoftConverter : NewtonsoftConverter
{
    protected override IReadOnlyDictionary<Type, IJsonForm> Forms => ClientJsonConverter.Forms;
}
