using Xunit.v3;

// These tests wait for networks and timers most of the time.
[assembly: Parallelization(MaxThreads = 4)]
