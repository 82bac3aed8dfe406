[assembly: AssemblyFixture(typeof(Quicksilver.Testing.SharedCluster))]
