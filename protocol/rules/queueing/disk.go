package queueing

// FullDiskRemedy ends the error with which a broker refuses a batch because a disk is full.
const FullDiskRemedy = "delete topics, shorten their retention, or add space"
