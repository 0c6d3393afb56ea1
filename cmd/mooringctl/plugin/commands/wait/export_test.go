package wait

var ReadDryRun = readDryRun
