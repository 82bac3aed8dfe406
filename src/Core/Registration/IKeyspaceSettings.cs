namespace Quicksilver.Core;

/// <summary>
/// Marks the configuration provider of a keyspace. It is never asked for a connection string: a keyspace that was imported from an
/// appsettings.json has the address of the developer's cluster.
/// </summary>
internal interface IKeyspaceSettings;
