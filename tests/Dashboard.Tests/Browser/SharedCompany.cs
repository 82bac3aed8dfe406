namespace Quicksilver.Dashboard.Tests;

/// <summary>The classes that share one <see cref="CompanySite"/>, and run one after another.</summary>
[CollectionDefinition(nameof(CompanySite))]
public sealed class SharedCompany : ICollectionFixture<CompanySite>;
