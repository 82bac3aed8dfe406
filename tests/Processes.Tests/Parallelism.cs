using Xunit.v3;

// Each test has several processes, so more than two tests at a time would measure the machine.
[assembly: Parallelization(MaxThreads = 2)]
