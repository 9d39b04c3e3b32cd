import{a,b,c}from"./chunk-GSFBBWQR.js";import"./chunk-LMZ4ULYH.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
