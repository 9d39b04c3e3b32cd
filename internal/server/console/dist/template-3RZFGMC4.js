import{a,b,c}from"./chunk-AWZZXUHY.js";import"./chunk-D7PUQ3PH.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
