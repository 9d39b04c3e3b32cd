import{a,b,c}from"./chunk-3DN4TEVJ.js";import"./chunk-WDSNMRP2.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
