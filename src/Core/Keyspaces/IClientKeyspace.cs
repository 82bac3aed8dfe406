using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>A keyspace of our client or of the embedded replica, unlike a fake or a decorator of the application.</summary>
internal interface IClientKeyspace
{
    QuicksilverClient Client { get; }
}
